internal import LeaseholdBase

/// The documents from which kubectl and controller-runtime learn that the server has leases, and nothing else.
enum KubernetesDiscovery {
    /// - Throws: If the path cannot be decoded.
    static func hasDocument(for request: HTTPRequest) throws(HTTPError) -> Bool {
        // Nearly all requests are for leases, so their paths are not split.
        let isForLeases = request.pathBytes.hasPrefix(text: "/apis/coordination.k8s.io/v1/namespaces/")
        if isForLeases, !request.hasEscapesInPath { return false }
        return document(at: try request.pathComponents()) != nil
    }

    /// The document at a path, if there is one.
    static func document(at path: [String]) -> JSON? {
        if path.count == 4, path.starts(with: ["api", "v1", "namespaces"]) {
            // Every namespace exists. kubectl asks after it has not found a lease.
            return .object([
                ("kind", .string("Namespace")), ("apiVersion", .string("v1")),
                ("metadata", .object([("name", .string(path[3]))])),
            ])
        }
        guard path.count <= maxPathComponents else { return nil }
        let name = path.joined(separator: "/")
        return documents.first { $0.path == name }?.value
    }

    private static let maxPathComponents = documents.reduce(0) { max($0, $1.path.split(at: "/").count) }

    private static let group = """
        "name": "coordination.k8s.io", "versions": [{"groupVersion": "coordination.k8s.io/v1", "version": "v1"}],
        "preferredVersion": {"groupVersion": "coordination.k8s.io/v1", "version": "v1"}
        """

    /// The parameter `fieldValidation` tells kubectl that the server validates objects, so that it needs no schema.
    private static let documents: [(path: String, value: JSON)] = [
        ("version", #"{"major": "1", "minor": "32", "gitVersion": "v1.32.0+leasehold", "platform": "linux"}"#),
        ("api", #"{"kind": "APIVersions", "versions": [], "serverAddressByClientCIDRs": []}"#),
        ("api/v1", #"{"kind": "APIResourceList", "groupVersion": "v1", "resources": []}"#),
        ("apis", #"{"kind": "APIGroupList", "apiVersion": "v1", "groups": [{\#(group)}]}"#),
        ("apis/coordination.k8s.io", #"{"kind": "APIGroup", "apiVersion": "v1", \#(group)}"#),
        (
            "apis/coordination.k8s.io/v1",
            """
            {"kind": "APIResourceList", "apiVersion": "v1", "groupVersion": "coordination.k8s.io/v1", "resources": [
              {"name": "leases", "singularName": "lease", "namespaced": true, "kind": "Lease",
               "verbs": ["create", "delete", "get", "list", "patch", "update", "watch"]}]}
            """
        ),
        (
            "openapi/v3",
            #"{"paths": {"apis/coordination.k8s.io/v1": {"serverRelativeURL": "/openapi/v3/apis/coordination.k8s.io/v1"}}}"#
        ),
        (
            "openapi/v3/apis/coordination.k8s.io/v1",
            """
            {"openapi": "3.0.0", "info": {"title": "Kubernetes", "version": "v1"}, "components": {"schemas": {}}, "paths": {
              "/apis/coordination.k8s.io/v1/namespaces/{namespace}/leases/{name}": {"patch": {
                "x-kubernetes-action": "patch",
                "x-kubernetes-group-version-kind": {"group": "coordination.k8s.io", "version": "v1", "kind": "Lease"},
                "parameters": [{"name": "fieldValidation", "in": "query", "schema": {"type": "string"}}],
                "requestBody": {"content": {"application/merge-patch+json": {}, "application/strategic-merge-patch+json": {}}},
                "responses": {"200": {"description": "OK"}}}}}}
            """
        ),
    ].map { path, text in
        guard let value = try? JSON(parsing: Array(text.utf8)[...]) else {
            preconditionFailure("\(path) is valid JSON")
        }
        return (path, value)
    }
}
