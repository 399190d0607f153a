/** During a migration, sessions use the format of the serving store. Entries from the other store are forgotten first. */
import type { SeenRows, SessionMemory } from '@app/list-store';
import type { MigrationSide } from '@app/migration';

type RememberingSide = Pick<MigrationSide, 'made'> & { readonly sessionMemory: SessionMemory };

/** @param serving returns the side that is currently serving */
export function servingMemory(serving: () => RememberingSide): SessionMemory {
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
    recall: (forgotten) => memory().recall(forgotten),
    whenCrowded: (seen) => (serving().made(seen) ? memory().whenCrowded(seen) : seen),
    forgetSome(rows: SeenRows) {
      const own = rows.rows.filter(({ seen }) => serving().made(seen));
      return own.length < rows.rows.length ? { ...rows, rows: own } : memory().forgetSome(rows);
    },
  };
}
