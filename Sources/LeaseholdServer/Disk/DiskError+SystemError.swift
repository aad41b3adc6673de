internal import LeaseholdJournal
internal import LeaseholdSystem

extension DiskError {
    /// Creates the journal's form of a system error.
    init(_ error: SystemError) {
        if error.code == .notFound {
            self.init(.notFound)
        } else if error.code.isOutOfSpace {
            self.init(.outOfSpace)
        } else {
            self.init(.failed(code: error.code.rawValue, text: "\(error.code)"))
        }
    }
}

extension DiskCompletion.Result {
    /// Creates the journal's form of a system error.
    init(_ error: SystemError) {
        self = error.code.isOutOfSpace ? .outOfSpace : .failed(code: error.code.rawValue, text: "\(error.code)")
    }
}
