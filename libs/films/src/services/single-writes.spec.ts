/** Batches against a hosted favorites service that was written before `writeAll` and `clear` existed. */
import type { Observable } from 'rxjs';
import { expect, it } from 'vitest';
import { ownCircuit } from '@app/circuit';
import type { UncertainBatch } from '@app/list-store';
import { MemoryListStore } from '@app/list-store/testing';
import { DEFAULT_SETTINGS } from '@app/settings';
import { SimWire } from '../../../wire/src/testing/sim-wire.js';
import { AS_SERVICE, overWire, serveService, ServiceRegistry } from '@app/services';
import { favoritesDeclaration } from './declarations.js';
import { servicesOver } from '../testing/memory-services.js';
import { gatewayEnvironment } from '../../../services/src/testing/transport-environment.js';

const ignore = (): void => {};

function hosted() {
  const wire = new SimWire();
  const { clock } = wire;
  const store = new MemoryListStore(clock, { maxItems: 3 });
  const { writeAll: _, clear: __, ...older } = servicesOver(store, clock).favorites;
  serveService(favoritesDeclaration, older, wire.server, clock);
  const registry = new ServiceRegistry({
    ...gatewayEnvironment(wire.network, clock),
    name: 'gateway-a',
    settings: { current: DEFAULT_SETTINGS },
    log: { error: ignore },
    tracing: null,
    makeCircuit: (name, policy) => ownCircuit(name, policy, clock),
    requireAccess: ignore,
  });
  const favorites = registry.register(favoritesDeclaration, overWire(`sim:${wire.port}`));
  clock.advance(50);
  const run = <T>(call$: Observable<T>) => {
    const seen = wire.see(call$);
    clock.advance(500);
    return { reply: seen.values[0] as T | undefined, error: seen.error as UncertainBatch };
  };
  const films = () => run(favorites.page({ user: 'ann', limit: 10 }, AS_SERVICE)).reply!.items.map(({ film }) => film);
  return { favorites, store, run, films };
}

it('a batch keeps its order and has a result for each film', () => {
  const { favorites, run, films } = hosted();
  run(favorites.writeAll({ user: 'ann', add: ['b', 'a'] }, AS_SERVICE));
  const { results } = run(favorites.writeAll({ user: 'ann', add: ['z', 'b', 'y', 'x'], remove: ['a', 'c'] }, AS_SERVICE)).reply!;
  expect(results.map(({ result }) => result)).toEqual(['added', 'present', 'added', 'rejected', 'removed', 'absent']);
  expect(films()).toEqual(['b', 'z', 'y']);
});

it('an interrupted clear is resumed, and keeps the films that were added since', () => {
  const { favorites, store, run, films } = hosted();
  run(favorites.writeAll({ user: 'ann', add: ['a', 'b'] }, AS_SERVICE));
  store.loseNextReply(true);
  const { pending } = run(favorites.clear({ user: 'ann' }, AS_SERVICE)).error;
  for (const film of ['a', 'c']) run(favorites.add({ user: 'ann', film }, AS_SERVICE));
  expect(run(favorites.clear({ user: 'ann', pending }, AS_SERVICE)).reply).toMatchObject({ removed: 2 });
  expect(films()).toEqual(['a', 'c']);
});
