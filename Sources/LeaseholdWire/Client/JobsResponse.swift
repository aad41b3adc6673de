package import LeaseModel
package import LeaseholdBase

/// The response to ``RequestOperation/jobs``.
package struct JobsResponse: Hashable, Sendable {
    package var metadata: ReadMetadata
    package var page: JobViewPage

    package init(decoding body: RawSpan) throws(ByteDecodingError) {
        var reader = ByteReader(body)
        (metadata, page) = (try ReadMetadata(decoding: &reader), try JobViewPage(decoding: &reader))
        try reader.expectEnd()
    }
}
