/**
 * Converts between a plan and its settings. The settings name engines rather than old and new, because they persist into the next
 * migration.
 */
import { type MigrationSettings, migrationTexts } from '@app/settings';
import type { MigrationPlan, MigrationPorts } from './migration-plan.js';

type Sides = MigrationPorts['sides'];

export const planFrom = ({ serving, ...plan }: MigrationSettings, sides: Sides): MigrationPlan => ({
  ...plan,
  serving: serving === sides.new.engine ? 'new' : 'old',
});

/** Returns the settings that a change of the plan sets. */
export const planTexts = ({ serving, ...change }: Partial<MigrationPlan>, sides: Sides): ReturnType<typeof migrationTexts> =>
  migrationTexts({ ...change, ...(serving !== undefined && { serving: sides[serving].engine }) });
