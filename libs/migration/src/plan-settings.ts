/** The plan of a migration has an old and a new store. The settings that carry it name engines: they are still there in the next migration. */
import { type MigrationSettings, migrationTexts } from '@app/settings';
import type { MigrationPlan, MigrationPorts } from './migration-plan.js';

type Sides = MigrationPorts['sides'];

export const planFrom = ({ serving, ...plan }: MigrationSettings, sides: Sides): MigrationPlan => ({
  ...plan,
  serving: serving === sides.new.engine ? 'new' : 'old',
});

/** What a change of the plan does to the settings. */
export const planTexts = ({ serving, ...change }: Partial<MigrationPlan>, sides: Sides): ReturnType<typeof migrationTexts> =>
  migrationTexts({ ...change, ...(serving !== undefined && { serving: sides[serving].engine }) });
