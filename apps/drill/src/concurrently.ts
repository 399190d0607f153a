/** Calls `act` for each item, at most `atOnce` at a time. Rejects on the first failure, without cancelling the other calls. */
export async function concurrently<T>(
  items: readonly T[],
  atOnce: number,
  act: (item: T, index: number) => Promise<unknown>,
): Promise<void> {
  const remaining = items.entries();
  const worker = async (): Promise<void> => {
    for (const [index, item] of remaining) await act(item, index);
  };
  await Promise.all(Array.from({ length: atOnce }, worker));
}
