import Foundation
import LeaseholdBase
import LeaseholdHTTP
import TestSupport
import XCTest

final class DescriptionTests: XCTestCase {
    func testDescriptionContainsEveryRoute() throws {
        let text = APIRoute.description.text
        let value = try XCTUnwrap(try JSONSerialization.jsonObject(with: Data(text.utf8)) as? [String: Any])
        let paths = try XCTUnwrap(value["paths"] as? [String: [String: Any]])
        XCTAssertEqual(paths.values.map(\.count).reduce(0, +), APIRoute.all.count)
        XCTAssertNotNil(paths["/leasehold/v1/lease"]?["get"])
        XCTAssertEqual(Set(APIRoute.all.map(\.operation)), Set(APIOperation.allCases))
    }

    func testEveryRouteIsDocumented() throws {
        let page = URL(filePath: #filePath).deletingLastPathComponent()
            .appending(path: "../../Tools/manual/clients/http.md")
        let text = try String(contentsOf: page, encoding: .utf8)
        for route in APIRoute.all {
            assertContains(
                text, "`\(route.method.rawValue) \(route.path)\(route.hasName ? "NAME" : "")`", "\(route.path)")
        }
    }
}
