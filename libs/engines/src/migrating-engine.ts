/** Combines two engines during a migration. The cluster's settings decide which one is serving. */
import type { ListStore, SeenRows, SessionMemory } from '@app/list-store';
import { MigratingStore, type MigratingStorePorts, type MigrationSide, otherSide } from '@app/migration';
import type { ListEngine } from './list-engine.js';

export interface MigratingEngine extends Omit<ListEngine, 'engine' | 'made' | 'madePosition' | 'store'> {
  readonly store: ListStore;
  readonly migration: MigratingStore;
}

export function migratingEngine(
  sides: Readonly<Record<'old' | 'new', ListEngine>>,
  ports: Omit<MigratingStorePorts, 'sides'>,
): MigratingEngine {
  const migration = new MigratingStore({ ...ports, sides });
  const serving = (): ListEngine => sides[migration.plan.serving];
  return {
    store: migration.store,
    migration,
    sessionMemory: servingMemory(serving),
    obstacle: () =>
      serving().obstacle() ?? (migration.plan.writesBoth ? sides[otherSide(migration.plan.serving)].obstacle() : null),
    state: () => serving().state(),
    begin: () => {
      sides.old.begin();
      sides.new.begin();
    },
    close: () => {
      migration.stop();
      sides.old.close();
      sides.new.close();
    },
  };
}

type RememberingSide = Pick<MigrationSide, 'made'> & { readonly sessionMemory: SessionMemory };

/**
 * During a migration, sessions use the format of the serving store. Entries from the other store are forgotten first.
 * @param serving returns the side that is currently serving
 */
function servingMemory(serving: () => RememberingSide): SessionMemory {
  const memory = (): SessionMemory => serving().sessionMemory;
  return {
    rowId: (key) => memory().rowId(key),
    merge(one, other) {
      const { made } = serving();
      if (made(one) && made(other)) return memory().merge(one, other);
      return made(one) ? one : other;
    },
    isSameState(one, other) {
      const { made, sessionMemory } = serving();
      return made(one) && made(other) && sessionMemory.isSameState?.(one, other) === true;
    },
    stateOf: (seen) => memory().stateOf?.(seen) ?? seen,
    abridgeEvent: (seen) => memory().abridgeEvent?.(seen) ?? seen,
    recall: (forgotten) => memory().recall(forgotten),
    whenCrowded: (seen) => (serving().made(seen) ? memory().whenCrowded(seen) : seen),
    forgetSome(rows: SeenRows) {
      const own = rows.rows.filter(({ seen }) => serving().made(seen));
      return own.length < rows.rows.length ? { ...rows, rows: own } : memory().forgetSome(rows);
    },
  };
}
