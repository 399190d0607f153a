/**
 * Converts between a plan and its settings. The settings identify a store by its engine name rather than as "old" or "new",
 * because they remain in effect during the next migration.
 */
import { type MigrationSettings, migrationTexts } from '@app/settings';
import type { MigrationPlan, MigrationPorts } from './migration-plan.js';

type Sides = MigrationPorts['sides'];

export const planFrom = ({ serving, ...plan }: MigrationSettings, sides: Sides): MigrationPlan => ({
  ...plan,
  serving: serving === sides.new.engine ? 'new' : 'old',
});

/** Converts a change of the plan into the corresponding setting values. */
export const planTexts = ({ serving, ...change }: Partial<MigrationPlan>, sides: Sides): ReturnType<typeof migrationTexts> =>
  migrationTexts({ ...change, ...(serving !== undefined && { serving: sides[serving].engine }) });
