/// Keeps the storage of a `package` property private, so that only its own module can reach it.
///
/// The compiler then sees every access to the property. Where it proves that none can overlap, it needs no check of
/// exclusive access at run time (docs/internals/overload.md#the-hot-path).
@propertyWrapper
package struct PrivateStorage<Value> {
    package var wrappedValue: Value

    package init(wrappedValue: Value) { self.wrappedValue = wrappedValue }
}
