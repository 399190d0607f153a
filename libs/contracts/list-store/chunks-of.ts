/** Splits an array into consecutive chunks of at most `size` entries, for calls that accept a limited number of items. */
export const chunksOf = <T>(all: readonly T[], size: number): T[][] =>
  Array.from({ length: Math.ceil(all.length / size) }, (_, at) => all.slice(at * size, (at + 1) * size));
