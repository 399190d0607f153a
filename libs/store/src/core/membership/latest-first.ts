/** Sorts the views of several nodes by epoch, highest first, because an isolated node may have missed the last change. */
export const latestFirst = <View extends { readonly epoch: number }>(views: Iterable<View>): View[] =>
  [...views].sort((a, b) => b.epoch - a.epoch);
