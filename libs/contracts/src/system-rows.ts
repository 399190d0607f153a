/**
 * System rows belong to the cluster, not to a user's list. A store node is given them at startup, and decides by this data alone
 * what an application may do with them, and whether they can be written when the disks are full.
 */
import { BUILT_IN_LIST_TABLES, DECLARED_LIST_TABLES, SYSTEM_TABLE } from './stored-tables.js';
import { LIST_DECLARATIONS, LIST_LIMITS, LIST_REGISTRY, SHARED_LIST_REGISTRY, USER_DATA_SOURCES } from './user-rows.js';

/** What every application may do with a system row, whichever lists its credential names. */
export type SystemRight =
  | 'read'
  /** Get items by name, but not list them. */
  | 'look-up'
  /** Get the declaration of one of its own lists. */
  | 'look-up-declaration'
  /** Add the entries of its own lists, and remove none. */
  | 'register'
  /** Read and write the row, if it holds the progress of its own followers. */
  | 'keep-progress';

/** Describes one or more system rows. If several entries of a node match a row, the first one applies. */
export interface SystemRows {
  readonly table: string;
  /** The name of one row, or a pattern for several. */
  readonly row: string | RegExp;
  readonly rights: readonly SystemRight[];
  /** Whether adds succeed at the disk reserve. They then count toward no storage limit either, so the rows must stay small. */
  readonly isAdmittedAtReserve: boolean;
}

const inSystemTable = (row: string | RegExp, ...rights: SystemRight[]): SystemRows => ({
  table: SYSTEM_TABLE,
  row,
  rights,
  isAdmittedAtReserve: true,
});

/** The system rows of every cluster. The last entry matches the rest of the system table, so put further entries before these. */
export const PLATFORM_SYSTEM_ROWS: readonly SystemRows[] = [
  // Empty rows that a process reads at startup. A user's id has no colon.
  { table: BUILT_IN_LIST_TABLES[0], row: /^(?:first-read|warm-up):/, rights: ['read'], isAdmittedAtReserve: false },
  { table: DECLARED_LIST_TABLES.set, row: 'activation', rights: ['read'], isAdmittedAtReserve: false },
  inSystemTable('settings', 'read'),
  // A gateway reads this row to detect a partition.
  inSystemTable(/^probe-.+$/, 'read'),
  // A writer asks whether one user was erased. It has no need to list all erased users.
  inSystemTable(/^erasures\.\d+$/, 'look-up'),
  inSystemTable(/^open-erasures\.\d+$/, 'read'),
  inSystemTable(LIST_REGISTRY.row, 'read', 'register'),
  inSystemTable(SHARED_LIST_REGISTRY.row, 'read', 'register'),
  inSystemTable(LIST_LIMITS.row, 'read', 'register'),
  inSystemTable(USER_DATA_SOURCES.row, 'read', 'register'),
  inSystemTable(LIST_DECLARATIONS.row, 'look-up-declaration', 'register'),
  inSystemTable(/^followers\./, 'keep-progress'),
  // The other rows, such as the audit log and the state of a migration, are closed to applications.
  inSystemTable(/^/),
];
