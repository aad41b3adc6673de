import LeaseholdBase
import XCTest

// Assertions that XCTest lacks. Unlike `XCTAssertTrue(list.isEmpty)`, each of them shows its values when it fails.
// Texts are compared by their bytes, as everywhere in Leasehold.

/// Asserts that two values are equal, if they are not `Equatable` or need another comparison. Tuples take `by: ==`.
package func assertEqual<Left, Right>(
    _ left: Left, _ right: Right, by isEqual: (Left, Right) -> Bool, _ message: @autoclosure () -> String = "",
    file: StaticString = #filePath, line: UInt = #line
) {
    if !isEqual(left, right) { fail("(\(left)) is not equal to (\(right))", message(), file, line) }
}

// MARK: Collections

/// Asserts that a collection has no elements.
package func assertEmpty(
    _ collection: some Collection, _ message: @autoclosure () -> String = "", file: StaticString = #filePath,
    line: UInt = #line
) {
    if !collection.isEmpty { fail("(\(collection)) is not empty", message(), file, line) }
}

/// Asserts that a sequence contains an element.
package func assertContains<Element: Equatable>(
    _ elements: some Sequence<Element>, _ element: Element, _ message: @autoclosure () -> String = "",
    file: StaticString = #filePath, line: UInt = #line
) {
    if !elements.contains(element) { fail("(\(elements)) does not contain (\(element))", message(), file, line) }
}

/// Asserts that a sequence does not contain an element.
package func assertNotContains<Element: Equatable>(
    _ elements: some Sequence<Element>, _ element: Element, _ message: @autoclosure () -> String = "",
    file: StaticString = #filePath, line: UInt = #line
) {
    if elements.contains(element) { fail("(\(elements)) contains (\(element))", message(), file, line) }
}

/// Asserts that a condition holds for every element. A failure shows the first element for which it does not.
package func assertAll<Element>(
    _ elements: some Sequence<Element>, _ message: @autoclosure () -> String = "", file: StaticString = #filePath,
    line: UInt = #line, satisfies condition: (Element) -> Bool
) {
    guard let offender = elements.first(where: { !condition($0) }) else { return }
    fail("(\(offender)) does not satisfy the condition", message(), file, line)
}

/// Asserts that a condition holds for at least one element.
package func assertAny<Element>(
    _ elements: some Sequence<Element>, _ message: @autoclosure () -> String = "", file: StaticString = #filePath,
    line: UInt = #line, satisfies condition: (Element) -> Bool
) {
    if !elements.contains(where: condition) {
        fail("no element of (\(elements)) satisfies the condition", message(), file, line)
    }
}

/// Asserts that a condition holds for no element. A failure shows the first element for which it does.
package func assertNone<Element>(
    _ elements: some Sequence<Element>, _ message: @autoclosure () -> String = "", file: StaticString = #filePath,
    line: UInt = #line, satisfies condition: (Element) -> Bool
) {
    guard let offender = elements.first(where: condition) else { return }
    fail("(\(offender)) satisfies the condition", message(), file, line)
}

// MARK: Texts

/// Asserts that a text contains another one.
package func assertContains(
    _ text: String, _ part: String, _ message: @autoclosure () -> String = "", file: StaticString = #filePath,
    line: UInt = #line
) {
    if !text.contains(part) { fail("(\(text)) does not contain (\(part))", message(), file, line) }
}

/// Asserts that a text does not contain another one.
package func assertNotContains(
    _ text: String, _ part: String, _ message: @autoclosure () -> String = "", file: StaticString = #filePath,
    line: UInt = #line
) {
    if text.contains(part) { fail("(\(text)) contains (\(part))", message(), file, line) }
}

/// Asserts that a text begins with another one.
package func assertHasPrefix(
    _ text: String, _ prefix: String, _ message: @autoclosure () -> String = "", file: StaticString = #filePath,
    line: UInt = #line
) {
    if !text.hasPrefix(prefix) { fail("(\(text)) does not begin with (\(prefix))", message(), file, line) }
}

/// Asserts that a text ends with another one.
package func assertHasSuffix(
    _ text: String, _ suffix: String, _ message: @autoclosure () -> String = "", file: StaticString = #filePath,
    line: UInt = #line
) {
    if !text.hasSuffix(suffix) { fail("(\(text)) does not end with (\(suffix))", message(), file, line) }
}

// MARK: Errors

/// Asserts that an operation throws an error of a type. Returns that error, or nil after a failure.
@discardableResult
package func assertThrows<Failure: Error, Result>(
    _ type: Failure.Type, _ message: @autoclosure () -> String = "", file: StaticString = #filePath,
    line: UInt = #line, _ operation: () throws -> Result
) -> Failure? {
    do {
        fail("returned (\(try operation())), and threw no \(type)", message(), file, line)
    } catch {
        if let error = error as? Failure { return error }
        fail("threw (\(error)), which is no \(type)", message(), file, line)
    }
    return nil
}

/// Asserts that an operation throws a certain error.
package func assertThrows<Failure: Error & Equatable, Result>(
    _ expected: Failure, _ message: @autoclosure () -> String = "", file: StaticString = #filePath,
    line: UInt = #line, _ operation: () throws -> Result
) {
    do {
        fail("returned (\(try operation())), and did not throw (\(expected))", message(), file, line)
    } catch {
        if error as? Failure != expected { fail("threw (\(error)) instead of (\(expected))", message(), file, line) }
    }
}

// MARK: Assertions that end the test

private struct RequirementFailed: Error {}

/// Like `XCTAssertTrue`, but a failure ends the test.
package func require(
    _ condition: Bool, _ message: @autoclosure () -> String = "", file: StaticString = #filePath, line: UInt = #line
) throws {
    if condition { return }
    fail("the requirement does not hold", message(), file, line)
    throw RequirementFailed()
}

/// Like `XCTAssertEqual`, but a failure ends the test.
package func requireEqual<Value: Equatable>(
    _ left: Value, _ right: Value, _ message: @autoclosure () -> String = "", file: StaticString = #filePath,
    line: UInt = #line
) throws {
    if left == right { return }
    fail("(\(left)) is not equal to (\(right))", message(), file, line)
    throw RequirementFailed()
}

private func fail(_ finding: String, _ message: String, _ file: StaticString, _ line: UInt) {
    XCTFail(message.isEmpty ? finding : "\(finding) - \(message)", file: file, line: line)
}
