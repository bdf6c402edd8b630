"""`AsyncClient` passes the tests of `Client`, and those of concurrency."""

import asyncio
import inspect
import threading

import test_client
from test_client import POSTED, TRANSFER, hang, keep_alive

import paycore


class Blocking:
    """An `AsyncClient` behind the interface of `Client`."""

    def __init__(self, urls, **options):
        self.inner = paycore.AsyncClient(urls, **options)
        self.runner = asyncio.Runner()

    def __getattr__(self, name):
        def call(*arguments, **options):
            result = getattr(self.inner, name)(*arguments, **options)
            return self.runner.run(result) if inspect.iscoroutine(result) else self.iterate(result)

        return call

    def iterate(self, items):
        async def step():
            return await anext(items, None)

        return iter(lambda: self.runner.run(step()), None)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.aclose()
        self.runner.close()


class AsyncClientTest(test_client.ClientTest):
    client = Blocking

    # An event loop does not survive a fork.
    test_a_forked_process_neither_uses_nor_closes_its_parents_connection = None
    test_a_forked_process_resumes_a_stream_on_its_own_connection = None

    def test_a_signer_may_be_a_coroutine_that_outlasts_the_timeout(self):
        async def sign(_message):
            await asyncio.sleep(1)
            return b"sig"

        client, requests = self.script(POSTED, timeout=1)
        client.transfer(TRANSFER, device=paycore.Device("k", "BA", sign, expire_ms=5))
        self.assertRegex(requests[0].headers["Paycore-Signature"], "expires=5&.*signature=c2ln$")

    def test_each_event_loop_has_its_own_connections(self):
        async def run():
            async with client.inner as inner:
                return await inner.transfer(TRANSFER)

        client, _ = self.script(keep_alive)
        port = client.transfer(TRANSFER)
        self.assertNotEqual(asyncio.run(run()), port)
        self.assertEqual(client.transfer(TRANSFER), port)

    def test_a_call_waits_for_a_slot_and_a_cancelled_one_frees_its_own(self):
        arrivals = threading.Semaphore(0)

        def held(handler):
            arrivals.release()
            hang(handler)

        async def run():
            calls = [asyncio.create_task(client.inner.transfer(TRANSFER)) for _ in range(100)]
            self.assertTrue(await asyncio.to_thread(lambda: all(arrivals.acquire(timeout=60) for _ in calls)))
            with self.assertRaisesRegex(paycore.UnavailableError, "100 requests in flight"):
                await client.inner.transfer(TRANSFER, timeout=0.1)
            calls[0].cancel()
            self.assertEqual(await client.inner.transfer(TRANSFER), {"replayed": False})
            self.assertTrue(calls[0].cancelled())
            for call in calls:
                call.cancel()
            await asyncio.wait(calls)

        client, requests = self.script(*[held] * 100, POSTED, timeout=90, attempt_timeout=90)
        client.runner.run(run())
        self.assertEqual(len(requests), 101)
