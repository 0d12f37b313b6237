"""checkpoint_notebooks.py pandas|polars plain|checkpoints: runs an analysis in a new kernel without pauses, and prints JSON timings."""

import json
import statistics
import sys
import threading
import time
import uuid

from jupyter_client.manager import KernelManager
from regent_checkpoint.memory import available_bytes

PANDAS = [
    "import numpy as np, pandas as pd",
    """
rng = np.random.default_rng(0)
n = 6_500_000
sales = pd.DataFrame({
    "customer": rng.integers(0, 200_000, n), "product": rng.integers(0, 5_000, n), "quantity": rng.integers(1, 20, n),
    "price": rng.lognormal(3, 1, n), "discount": rng.beta(1, 9, n), "time": pd.to_datetime(rng.integers(0, 10**8, n), unit="s"),
    "region": pd.Categorical.from_codes(rng.integers(0, 4, n), ["north", "east", "south", "west"]),
}, copy=False)""",
    "sales.head()",
    "sales.describe()",
    "sales.loc[sales.discount > 0.5, 'discount'] = 0.5",
    "sales['revenue'] = sales.quantity * sales.price * (1 - sales.discount)",
    "customers = sales.groupby('customer').agg(total=('revenue', 'sum'), products=('product', 'nunique'), last=('time', 'max'))",
    "customers['label'] = [f'customer {number}' for number in customers.index]",
    "sales['share'] = sales.revenue / sales.customer.map(customers.total)",
    "sales['rank'] = sales.groupby('product').revenue.rank()",
    "monthly = sales.groupby([sales.time.dt.to_period('M'), 'region']).revenue.median().unstack()",
    "sales['trend'] = sales.revenue.rolling(1000).median()",
    "sales[['quantity', 'price', 'discount', 'revenue']].corr()",
    "top = sales.nlargest(100_000, 'revenue').merge(customers, on='customer')",
]
POLARS = [
    "import numpy as np, polars as pl",
    """
rng = np.random.default_rng(0)
n = 6_500_000
sales = pl.DataFrame({
    "customer": rng.integers(0, 200_000, n), "product": rng.integers(0, 5_000, n), "quantity": rng.integers(1, 20, n),
    "price": rng.lognormal(3, 1, n), "discount": rng.beta(1, 9, n), "time": pl.from_epoch(pl.Series(rng.integers(0, 10**8, n))),
    "region": pl.Series(regions := ["north", "east", "south", "west"], dtype=pl.Enum(regions)).gather(rng.integers(0, 4, n)),
})""",
    "sales.head()",
    "sales.describe()",
    "sales = sales.with_columns(pl.col.discount.clip(upper_bound=0.5))",
    "sales = sales.with_columns(revenue=pl.col.quantity * pl.col.price * (1 - pl.col.discount))",
    "customers = sales.group_by('customer').agg(total=pl.sum('revenue'), products=pl.n_unique('product'), last=pl.max('time'))",
    "customers = customers.with_columns(label=pl.format('customer {}', 'customer'))",
    "sales = sales.with_columns(share=pl.col.revenue / pl.col.customer.replace_strict(customers['customer'], customers['total']))",
    "sales = sales.with_columns(rank=pl.col.revenue.rank().over('product'))",
    "monthly = sales.group_by(pl.col.time.dt.truncate('1mo'), 'region').agg(pl.median('revenue')).pivot('region', index='time')",
    "sales = sales.with_columns(trend=pl.col.revenue.rolling_median(1000))",
    "sales.select('quantity', 'price', 'discount', 'revenue').corr()",
    "top = sales.top_k(100_000, by='revenue').join(customers, on='customer')",
]
# The cells, and the size of a frame.
NOTEBOOKS = {"pandas": (PANDAS, "frame.memory_usage(deep=True).sum()"), "polars": (POLARS, "frame.estimated_size()")}
TIME_HOOKS = """
def instrument(events):
    from time import perf_counter
    trigger, events.seconds = events.trigger, 0
    def timed(*arguments):
        start = perf_counter()
        trigger(*arguments)
        events.seconds += perf_counter() - start
    events.trigger = timed
instrument(get_ipython().events)
del instrument
"""


def watch_memory(samples):
    """Samples the container's free memory, which also counts the frozen image of a save."""
    while True:
        time.sleep(0.05)
        samples.append(available_bytes())


def main(cells, frame_bytes, is_saving):
    samples = [available_bytes()]
    threading.Thread(target=watch_memory, args=(samples,), daemon=True).start()
    manager = KernelManager(connection_file=f"/tmp/kernel-{uuid.uuid4()}.json", cache_ports=False)
    manager.write_connection_file(is_supervised=is_saving)
    manager.start_kernel(cwd="/tmp")
    client = manager.client()

    def run_ms(code, silent=False):
        start = time.perf_counter()
        reply = client.execute_interactive(code, silent=silent, output_hook=lambda _: None)["content"]
        assert reply["status"] == "ok", reply
        return 1000 * (time.perf_counter() - start)

    def trivial_cell_ms():
        return statistics.median(run_ms("x = 1") for _ in range(31))

    def number(expression):
        reply = client.execute_interactive("", silent=True, user_expressions={"value": f"int({expression})"})
        return int(reply["content"]["user_expressions"]["value"]["data"]["text/plain"])

    try:
        client.start_channels()
        client.wait_for_ready()
        run_ms("small = {'rows': list(range(100))}")
        small_trivial_cell_ms = trivial_cell_ms()
        run_ms(TIME_HOOKS)
        result = {
            "smallTrivialCellMs": small_trivial_cell_ms,
            "notebookMs": sum(map(run_ms, cells)),
            "hooksMs": number("1000 * get_ipython().events.seconds"),
            "durableMs": run_ms("assert not __import__('regent').save()", silent=True) if is_saving else 0,
            "trivialCellMs": trivial_cell_ms(),
            "peakMib": (samples[0] - min(samples)) >> 20,
            "stateMib": number(f"sum({frame_bytes} for frame in (sales, customers, top)) / 2**20"),
        }
        run_ms("__import__('regent').discard(__import__('regent').kernel_id())", silent=True)
        print(json.dumps(result))
    finally:
        manager.shutdown_kernel(now=True)


main(*NOTEBOOKS[sys.argv[1]], sys.argv[2] == "checkpoints")
