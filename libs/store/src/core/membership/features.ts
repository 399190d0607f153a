/**
 * A feature is an addition in a newer release that an older release would misinterpret, such as a table, a record type or a
 * request. The cluster activates a feature once every member supports it (feature-activation.ts). The membership then lists the
 * feature, and a release that lacks it can neither join the cluster nor open the data.
 *
 * Until activation, nothing that depends on the feature is stored or sent, so releases can run side by side and a rollback is
 * possible.
 */
import { hasFields, isUpdate, type Delta } from '../row/delta.js';

/** Activated only by the first link to another region (region-changes.ts), because a single cluster does not need it. */
export const REGIONS_FEATURE = 'regions';

/** Activated only by the first change that gives a host several workers (hosts.ts). */
export const WORKERS_FEATURE = 'workers';

/** Activated only by the first update of a field (field-updates.ts). A node supports it if it has an `updatable` table. */
export const UPDATES_FEATURE = 'field updates';

/** Activated only by the first upsert, together with UPDATES_FEATURE. */
export const UPSERTS_FEATURE = 'upserts';

/**
 * Data format 9: the votes on conditional writes (node/conditions). A new cluster has it from the start, and an upgraded one gets it
 * only from its operator.
 */
export const FORMAT_9_FEATURE = 'data format 9';

/** Data format 10: the indexes of owners (node/owners). Activated only by the first index. */
export const INDEXES_FEATURE = 'data format 10';

/** Data format 11: the overflow rows of erasure records (activate-overflow.ts). Activated only by the first record in one. */
export const OVERFLOW_FEATURE = 'data format 11';

const INDEX_PREFIX = 'index ';

/** The membership lists each index as a feature. Unlike the others, such a feature can end. */
export const indexFeature = (index: string): string => `${INDEX_PREFIX}${index}`;

export const indexesIn = (features: readonly string[] = []): string[] =>
  features.flatMap((feature) => (feature.startsWith(INDEX_PREFIX) ? feature.slice(INDEX_PREFIX.length) : []));

/** Returns the feature that a release must support in order to use an active one. */
export const supportNeededFor = (feature: string): string => (feature.startsWith(INDEX_PREFIX) ? INDEXES_FEATURE : feature);

/** The features that add a kind of delta. */
const DELTA_FEATURES: readonly string[] = [UPDATES_FEATURE, UPSERTS_FEATURE];

/** The features that stored rows can need. A restore of such rows activates them, and so does their use in a linked region. */
export const ROW_FEATURES: readonly string[] = [...DELTA_FEATURES, OVERFLOW_FEATURE];

/** Returns the feature that a cluster must activate before it stores the delta, or null if there is none. */
export const featureOf = (delta: Delta): string | null =>
  hasFields(delta) ? (isUpdate(delta) ? UPDATES_FEATURE : UPSERTS_FEATURE) : null;

/** Features of the store itself. Once a name has been released, its meaning must never change. */
export const OWN_FEATURES: readonly string[] = [REGIONS_FEATURE, WORKERS_FEATURE, FORMAT_9_FEATURE, INDEXES_FEATURE];

interface TableNames {
  readonly name: string;
  readonly addedLater?: boolean;
  readonly activatedByUse?: boolean;
  readonly updatable?: boolean;
}

export const tableFeature = (table: string): string => `table ${table}`;

/** Returns the sorted features that a node with these tables supports. */
export function featuresKnown(tables: readonly TableNames[]): readonly string[] {
  return [
    ...OWN_FEATURES,
    OVERFLOW_FEATURE,
    ...(tables.some(({ updatable }) => updatable === true) ? DELTA_FEATURES : []),
    ...tables.filter(({ addedLater }) => addedLater === true).map(({ name }) => tableFeature(name)),
  ].sort();
}

/** Returns the features that are activated only once a client needs one of them. */
export const featuresOnDemand = (tables: readonly TableNames[]): readonly string[] =>
  tables.filter(({ activatedByUse }) => activatedByUse === true).map(({ name }) => tableFeature(name));

/** Returns whether a table is usable, given the active features. */
export const isTableInUse = ({ name, addedLater }: TableNames, inUse: readonly string[]): boolean =>
  addedLater !== true || inUse.includes(tableFeature(name));
