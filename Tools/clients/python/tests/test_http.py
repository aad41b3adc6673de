"""Endpoints and the bytes of HTTP."""

import unittest

from leasehold._core.http import Endpoint, ResponseParser

from model import Attempt


class EndpointTests(unittest.TestCase):
    def test_request_goes_below_the_prefix(self):
        request = Endpoint("https://[::1]:8443/my locks/").encode(Attempt(0, "POST", "renew", {}, b"{}", 0), "secret")
        self.assertEqual(
            request,
            (
                b"POST /my%20locks/leasehold/v1/renew HTTP/1.1\r\nHost: [::1]:8443\r\nAccept-Encoding: identity\r\n"
                b"Authorization: Bearer secret\r\n"
                b"Content-Length: 2\r\n\r\n{}"
            ),
        )

    def test_wrong_endpoints_are_refused_without_their_password(self):
        for text in (
            "10.0.0.1:7601",
            "ftp://a",
            "http://a?b",
            "http://a:port",
            "http://",
            "http://a b",
            "http://u:hush@a",
        ):
            with self.subTest(text), self.assertRaisesRegex(ValueError, "^not an endpoint: (?!.*hush)"):
                Endpoint(text)

    def test_only_tls_and_loopback_are_private(self):
        texts = ("https://10.0.0.1", "http://127.0.0.1", "http://[::1]", "http://10.0.0.1", "http://127.example.com")
        self.assertEqual([Endpoint(text).is_private for text in texts], [True, True, True, False, False])


class ParserTests(unittest.TestCase):
    def test_every_framing_in_pieces_of_every_size(self):
        for data, is_reusable in (
            (b"HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nhello", True),
            (b"HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 200\r\nconnection: Close\r\ncontent-length:5\r\n\r\nhello", False),
            (b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2;x\r\nhe\r\n3\r\nllo\r\n0\r\nA: b\r\n\r\n", True),
            (b"HTTP/1.0 200 OK\r\n\r\nhello", False),
        ):
            for size in range(1, len(data) + 1):
                parser = ResponseParser()
                *early, last = [parser.feed(data[start : start + size]) for start in range(0, len(data), size)]
                response = last or parser.feed(b"")
                self.assertEqual((any(early), response.body, parser.is_reusable), (False, b"hello", is_reusable))

    def test_stream_is_returned_in_parts(self):
        parser = ResponseParser(accepts_stream=True)
        pieces = b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nhe\r\n3\r\nl", b"lo\r\n0\r\n\r\n"
        self.assertEqual([parser.feed(piece)[2:] for piece in pieces], [(b"he", True), (b"llo", False)])

    def test_connection_with_surplus_bytes_is_not_reused(self):
        parser = ResponseParser()
        parser.feed(b"HTTP/1.1 200 OK\r\nContent-Length: 1\r\n\r\nab")
        self.assertFalse(parser.is_reusable)

    def test_other_protocols_and_endless_heads_are_refused_at_once(self):
        head = b"HTTP/1.1 200 OK\r\n"
        for data in (b"SSH-2.0", head + b"Content-Length: -1\r\n\r\n", head + b"a" * 70_000):
            with self.subTest(data[:40]), self.assertRaises(ValueError):
                ResponseParser().feed(data)

    def test_truncated_response_is_refused(self):
        for rest in (b"", b"Content-Length: 5\r\n\r\nhell", b"Transfer-Encoding: chunked\r\n\r\n2\r\nhe\r\n"):
            parser = ResponseParser()
            self.assertIsNone(parser.feed(b"HTTP/1.1 200 OK\r\n" + rest))
            self.assertRaises(ValueError, parser.feed, b"")
