package import CommandLineToolkit
internal import LeaseholdBase
package import LeaseholdSystem

extension CommandError {
    /// TLS cannot be used on this machine or with these files.
    package init(_ error: TLSError) {
        self.init(ErrorCode(rawValue: error.code) ?? .internal, error.description)
    }

}
