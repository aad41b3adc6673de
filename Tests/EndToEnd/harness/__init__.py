"""What the tests share: clusters, clients, processes and networks. No test imports another test."""
