internal import CommandLineToolkit
internal import LeaseModel
internal import Leasehold
internal import LeaseholdBase
internal import LeaseholdReports
internal import LeaseholdSystem

extension LeaseClient.Configuration {
    /// The configuration of a client with the identity of this process.
    init(_ endpoints: [Endpoint], timeout: Nanoseconds) {
        self.init(endpoints: endpoints.map(\.description))
        tls = DialCertificates.folder.map { .folder($0) }
        credential = CredentialFile.path.map { .file($0) }
        requestTimeout = Duration(timeout)
    }
}

extension CommandError {
    /// Converts an error of the SDK to the error that `acquire` reports for the same cause.
    init(_ error: LeaseholdError) {
        switch error {
        case .refused(.capacityMismatch): self.init(LeaseError.capacityMismatch)
        case .refused(.quotaExceeded(let prefix, let limit)):
            self.init(LeaseError.quotaExceeded(prefix: prefix, limit: limit))
        case .refused(.paused(let pause)): self.init(LeaseError.paused(pause.core))
        case .refused: self.init(error.errorCode, error.reason)
        case .notDone(.quarantined(let remaining)): self.init(LeaseError.quarantined(remaining: Nanoseconds(remaining)))
        case .notDone(.denied): self.init(.denied, error.reason)
        case .notDone:
            // Errors of the client itself have no exit status.
            self.init(
                error.errorCode.traits.exitStatus == nil ? .unreachable : error.errorCode,
                "nothing was done: \(error.reason)")
        case .unknown(.unexpectedAnswer): self.init(ErrorReport.unexpectedAnswer)
        case .unknown: self.init(.outcomeUnknown, "\(error.reason): the request may or may not take effect")
        }
        errorClass = error.errorClass.core
    }
}
