/**
 * A feature is something that a newer release adds and an older one would misunderstand: a table, a new kind of record, a new request.
 * A cluster begins to use it once every member runs a release that knows it (feature-activation.ts). From then on the membership
 * lists it, and a release without it can neither join nor open the data.
 *
 * Until then nothing of it is stored or sent, so releases can run side by side, and the cluster can return to the older one.
 */

/** Features of the store itself. Once listed by a release, a name keeps its meaning for ever. */
const OWN_FEATURES: readonly string[] = [];

interface TableNames {
  readonly name: string;
  readonly addedLater?: boolean;
}

export const tableFeature = (table: string): string => `table ${table}`;

/** The features that a node with these tables knows. Sorted. */
export function featuresKnown(tables: readonly TableNames[]): readonly string[] {
  return [
    ...OWN_FEATURES,
    ...tables.filter(({ addedLater }) => addedLater === true).map(({ name }) => tableFeature(name)),
  ].sort();
}

/** Whether a table may be used where these features are in use. */
export const isTableInUse = ({ name, addedLater }: TableNames, inUse: readonly string[]): boolean =>
  addedLater !== true || inUse.includes(tableFeature(name));
