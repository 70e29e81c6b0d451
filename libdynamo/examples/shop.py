"""A shop with sessions, carts, a rate limit and a checkout. It works while a node is down.

    dyn-ring prefix session: --last-write-wins --commit
    dyn-ring prefix rate: --consistent
    dyn-ring prefix orders: --consistent
    gunicorn --workers 4 --threads 4 shop:app
"""
import json
import secrets
from datetime import timedelta

import dynamo
from flask import Flask, Response, abort, g, jsonify, request

SESSION_TTL = timedelta(minutes=30)
MAX_REQUESTS = 1000  # of a user in a minute

app = Flask(__name__)
store = dynamo.Client(timeout=10)
store.require("session:", last_write_wins=True)
store.require("rate:", consistent=True)  # so that a resent addition counts once
store.require("orders:", consistent=True)


def items_in(got: dynamo.Got) -> set[str]:
    """Concurrent writes leave siblings. Their union lacks no item."""
    return {item for value in got.values for item in json.loads(value)}


@app.post("/login/<user>")
def login(user: str) -> Response:
    response, token = jsonify(user), secrets.token_urlsafe()
    store.put(f"session:{token}", user, ttl=SESSION_TTL)
    response.set_cookie("session", token, httponly=True, samesite="Lax")
    return response


@app.before_request
def find_user() -> None:
    if request.endpoint != "login":
        session = f"session:{request.cookies.get('session', '')[:64]}"
        g.user = (store.value(session) or abort(401)).decode()
        store.touch(session, SESSION_TTL)
        if store.add(f"rate:{g.user}", ttl=60) > MAX_REQUESTS:
            abort(429)


@app.get("/cart")
def show_cart() -> Response:
    cart, orders = map(items_in, store.get_many([f"cart:{g.user}", f"orders:{g.user}"]))
    return jsonify(cart=sorted(cart - orders), ordered=sorted(orders))


@app.post("/cart/<item>")
def add_item(item: str) -> Response:
    cart = store.get(f"cart:{g.user}")
    store.put(cart.key, json.dumps(sorted(items_in(cart) | {item})), context=cart.context)
    return jsonify(item)


@app.post("/checkout")
def checkout() -> Response:
    with store.lock(f"checkout:{g.user}", wait=30):
        cart, orders = store.get_many([f"cart:{g.user}", f"orders:{g.user}"])
        # A merge can bring an item back after its checkout.
        bought = sorted(items_in(cart) - items_in(orders))
        store.compare_and_set(orders.key, json.dumps([*items_in(orders), *bought]), orders.context)
        store.delete(cart.key, context=cart.context)
    return jsonify(bought)
