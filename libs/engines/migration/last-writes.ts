import type { RowKey } from '@app/contracts';
import type { ListStore } from '@app/list-store';

/**
 * Returns a view of a store that dates the items of lists with limits by their last write. The built-in engine otherwise shows the
 * earliest of an item's concurrent adds, and a copy with that date would expire too soon.
 */
export function withLastWrites(store: ListStore, hasLimits: (key: RowKey) => boolean = () => true): ListStore {
  const dated = <Request extends RowKey>(request: Request): Request =>
    hasLimits(request) ? { ...request, forLimits: true } : request;
  return {
    list: (request, context) => store.list(dated(request), context),
    get: (request, context) => store.get(dated(request), context),
    write: (request, context) => store.write(request, context),
    writeAll: (request, context) => store.writeAll(request, context),
    addAll: (request, context) => store.addAll(request, context),
    clear: (request, context) => store.clear(request, context),
    count: (request, context) => store.count(request, context),
    watch: (request, context) => store.watch(request, context),
    retention: store.retention,
  };
}
