internal import CLeaseholdPage

/// The large responses that need no identity. Each is built once, so that strangers cannot cause that work.
extension HTTPResponse {
    /// The page that shows the cluster to a person. It contains no data: its script reads them through the other routes.
    package static let page = {
        var response = HTTPResponse("", mediaType: "text/html; charset=utf-8")
        response.body = unsafe Array(UnsafeBufferPointer(start: leasehold_page, count: leasehold_page_size))
        response.contentSecurityPolicy = unsafe String(cString: leasehold_page_policy)
        return response
    }()

    /// The description of all routes.
    static let openAPI = HTTPResponse(APIRoute.description)
}
