import Foundation
import LeaseholdBase
import LeaseholdHTTP
import Testing

@Suite struct DescriptionTests {
    @Test func descriptionContainsEveryRoute() throws {
        let text = APIRoute.description.text
        let value = try #require(try JSONSerialization.jsonObject(with: Data(text.utf8)) as? [String: Any])
        let paths = try #require(value["paths"] as? [String: [String: Any]])
        #expect(paths.values.map(\.count).reduce(0, +) == APIRoute.all.count)
        #expect(paths["/leasehold/v1/lease"]?["get"] != nil)
        #expect(Set(APIRoute.all.map(\.operation)) == Set(APIOperation.allCases))
    }

    @Test func everyRouteIsDocumented() throws {
        let page = URL(filePath: #filePath).deletingLastPathComponent()
            .appending(path: "../../Tools/manual/clients/http.md")
        let text = try String(contentsOf: page, encoding: .utf8)
        for route in APIRoute.all {
            #expect(
                text.contains("`\(route.method.rawValue) \(route.path)\(route.hasName ? "NAME" : "")`"), "\(route.path)"
            )
        }
    }
}
