"""Plain devices for abandoned-writes.long-spec.ts. They use a client that was generated from the OpenAPI document, and no tokens.

Each device writes one film after another over one connection, unless the plan says that it `reconnects`, so that a fault finds
writes at every stage. A device that `waits` pauses after its first write, so that it sends the next one into the fault. After a
failure, a device changes its mind and writes the opposite through a healthy gateway.

The argument is a plan in JSON. The program prints "connected" once every device has had a
response, and its results once the file `plan["faultFile"]` exists and every device has finished.
"""
import json
import os
import random
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import httpx
from triptych_api import AuthenticatedClient
from triptych_api.api.favorites import add_favorite, change_favorites, remove_favorite
from triptych_api.api.ratings import set_rating
from triptych_api.models import AddFavorite, ChangeFavorites, SetRating

plan = json.loads(sys.argv[1])
FILMS = [f"film-{number}" for number in range(80)]
# A load balancer sends every third request to the faulty zone, until it has noticed the fault.
WRITES_IN_FAULT = 6


def add(client, user, film):
    return add_favorite.sync_detailed(user, film, client=client, body=AddFavorite(device="TV"))


def remove(client, user, film):
    return remove_favorite.sync_detailed(user, film, client=client)


def rate(stars):
    return lambda client, user, film: set_rating.sync_detailed(user, film, client=client, body=SetRating(stars=stars))


def add_all(client, user, films):
    return change_favorites.sync_detailed(user, client=client, body=ChangeFavorites(add=films))


WRITE_AND_OPPOSITE = {"add": (add, remove), "remove": (remove, add), "rate": (rate(1), rate(5))}


def connect(url, timeout_s):
    # The URLs are plain HTTP, and loading the certificate authorities would take most of the start-up time.
    options = {"trust_env": False, "limits": httpx.Limits(max_keepalive_connections=0 if plan["reconnects"] else 1)}
    return AuthenticatedClient(url, token=plan["token"], timeout=httpx.Timeout(timeout_s), verify_ssl=False, httpx_args=options)


def attempt(write, *arguments):
    """Returns None on success. Otherwise returns what happened, and whether the write may have been applied."""
    try:
        response = write(*arguments)
    except (httpx.ConnectError, httpx.ConnectTimeout):
        return {"result": "not sent", "isUnknown": False}
    except (httpx.TransportError, json.JSONDecodeError) as error:  # A load balancer's error page is not JSON.
        return {"result": type(error).__name__, "isUnknown": True}
    if response.status_code < 300:
        return None
    assert response.status_code >= 500, response.content
    return {"result": response.parsed.code, "isUnknown": "retry-token" in response.headers}


def insist(write, *arguments):
    deadline = time.monotonic() + 120
    while (failure := attempt(write, *arguments)) is not None:
        assert time.monotonic() < deadline, failure
        time.sleep(0.1)


def run(device):
    user = device["user"]
    write, opposite = WRITE_AND_OPPOSITE[device["kind"]]
    client, healthy = connect(device["url"], 1), connect(plan["healthyUrl"], 10)
    if device["kind"] == "remove":
        insist(add_all, healthy, user, FILMS)
    acknowledged, abandoned = [], []

    def write_next():
        film, started = FILMS[len(acknowledged) + len(abandoned)], time.monotonic()
        failure = attempt(write, client, user, film)
        if failure is None:
            acknowledged.append(film)
        else:
            abandoned.append({"film": film, "atMs": time.time() * 1000, **failure})
        # The pause grows with the latency, because an overloaded gateway would reject the writes before the fault could catch them.
        time.sleep(random.uniform(0, 0.05 + 2 * min(time.monotonic() - started, 0.2)))
        return failure

    def has_spare_films():
        return len(acknowledged) + len(abandoned) + WRITES_IN_FAULT < len(FILMS)

    time.sleep(random.uniform(0, 0.5))
    while has_spare_films() and write_next() is not None:
        pass
    # After quick responses, the gateway's kernel delays its acknowledgements, and a late request then arrives long before its FIN.
    for _ in range(3):
        client.get_httpx_client().get("/health/live", timeout=30)
    connected.wait()
    while not os.path.exists(plan["faultFile"]):
        if device["waits"] or not has_spare_films():
            time.sleep(0.005)
        elif (failure := write_next()) and failure["isUnknown"] and os.path.exists(plan["faultFile"]):
            break
    else:
        for _ in range(WRITES_IN_FAULT):
            if (failure := write_next()) and failure["isUnknown"]:
                break

    for failure in abandoned if device["repeats"] else []:
        insist(write, healthy, user, failure["film"])
    time.sleep(plan["requestTimeoutS"])
    for failure in abandoned:
        insist(opposite, healthy, user, failure["film"])
    return {**device, "initial": FILMS if device["kind"] == "remove" else [], "acknowledged": acknowledged, "abandoned": abandoned}


count = len(plan["devices"])
connected = threading.Barrier(count, lambda: print("connected", file=sys.stderr, flush=True), timeout=150)
with ThreadPoolExecutor(count) as pool:
    print(json.dumps(list(pool.map(run, plan["devices"]))))
