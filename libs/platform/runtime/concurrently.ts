/**
 * Calls `act` for each item, at most `atOnce` at a time, and returns the results in the order of the items. After a failure it
 * starts no further call, and rejects once the calls in flight have ended, so that the caller can release what they use.
 */
export async function concurrently<Item, Result>(
  items: Iterable<Item> | AsyncIterable<Item>,
  atOnce: number,
  act: (item: Item, index: number) => Promise<Result>,
): Promise<Result[]> {
  const remaining = numbered(items);
  const results: Result[] = [];
  const failures: unknown[] = [];
  const worker = async (): Promise<void> => {
    for await (const [index, item] of remaining) {
      if (failures.length > 0) return;
      results[index] = await act(item, index).catch(fail);
    }
  };
  const fail = (error: unknown): never => {
    failures.push(error);
    throw error;
  };
  await Promise.allSettled(Array.from({ length: atOnce }, () => worker().catch(fail)));
  if (failures.length > 0) throw failures[0];
  return results;
}

async function* numbered<Item>(items: Iterable<Item> | AsyncIterable<Item>): AsyncGenerator<[number, Item]> {
  let index = 0;
  for await (const item of items) yield [index++, item];
}
