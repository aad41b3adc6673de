internal import CLeaseholdPage

extension HTTPResponse {
    /// The page that shows the cluster to a person. It contains no data: its script reads them through the other routes.
    package static var page: HTTPResponse {
        var response = HTTPResponse("", mediaType: "text/html; charset=utf-8")
        response.body = unsafe Array(UnsafeBufferPointer(start: leasehold_page, count: leasehold_page_size))
        response.contentSecurityPolicy = unsafe String(cString: leasehold_page_policy)
        return response
    }
}
