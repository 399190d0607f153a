/** Combines two engines during a migration. The cluster's settings decide which one is serving. */
import type { ListStore } from '@app/list-store';
import { type MigratingStorePorts, MigratingStore, otherSide } from '@app/migration';
import type { ListEngine } from './list-engine.js';
import { servingMemory } from './serving-memory.js';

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
