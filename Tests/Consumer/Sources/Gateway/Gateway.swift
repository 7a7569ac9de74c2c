// The check only loads this target. Compiling Hummingbird would take minutes.
import Hummingbird
import SuanpanClient
