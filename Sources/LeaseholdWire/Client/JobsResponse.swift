package import LeaseModel
package import LeaseholdBase

/// The response to ``RequestOperation/jobs``. Its details are the pauses, and then those of each job.
package struct JobsResponse: Hashable, Sendable {
    package var metadata: ReadMetadata
    package var page: JobViewPage
    /// The pauses that apply to any name with the prefix of the request.
    package var pauses: [Pause] = []

    package init(decoding body: RawSpan, details: RawSpan) throws(ByteDecodingError) {
        var reader = ByteReader(body)
        (metadata, page) = (try ReadMetadata(decoding: &reader), try JobViewPage(decoding: &reader))
        try reader.expectEnd()
        var details = ByteReader(details)
        pauses = try [Pause](decoding: &details)
        try page.decodeDetails(from: &details)
    }
}
