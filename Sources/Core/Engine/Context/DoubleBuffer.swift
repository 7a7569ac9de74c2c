/// A list that can receive new elements while its previous elements are being handled. Two arrays alternate, so their
/// memory is used again.
struct DoubleBuffer<Element> {
    var waiting: [Element] = []
    private var spare: [Element] = []

    var isEmpty: Bool { waiting.isEmpty }

    /// Returns all waiting elements, and leaves the list empty.
    mutating func take() -> [Element] {
        var taken: [Element] = []
        swap(&taken, &spare)
        swap(&taken, &waiting)
        return taken
    }

    /// Takes back the array of handled elements, to use its memory again.
    mutating func reuse(_ done: consuming [Element]) {
        done.removeAll(keepingCapacity: true)
        spare = done
    }
}
