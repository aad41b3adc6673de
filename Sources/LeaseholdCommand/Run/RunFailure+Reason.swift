internal import LeaseholdClientCore
internal import LeaseholdSystem

extension RunFailure? {
    /// The reason of the release. Empty without a failure.
    var reason: String { self?.text(signalName: Signal.name(ofNumber:)) ?? "" }
}
