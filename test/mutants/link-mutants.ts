/** Bugs in the links between regions. */
import type { Mutant } from './mutant.js';

const ANSWERS = 'libs/store/src/node/regions/region-answers.ts';
const CHANGES = 'libs/store/src/node/regions/region-changes.ts';
const LINKS_SPEC = 'libs/store/src/node/regions/region-links.spec.ts';

export const LINK_MUTANTS: readonly Mutant[] = [
  {
    name: 'restored-region-hashes-with-its-cluster-id',
    breaks: 'G7: equal rows have equal hashes in all regions, or no pull round could end',
    file: 'libs/store/src/adapters/restore-nodes.ts',
    find: 'RestoredRows.open({ ...merge, storeId,',
    replace: 'RestoredRows.open({ ...merge, storeId: clusterId,',
    foundBy: 'libs/backup/src/restore/restore-store.spec.ts',
  },
  {
    name: 'unlinked-cluster-is-served',
    breaks: 'G8: a cluster that is not linked can neither read nor write rows',
    file: ANSWERS,
    find: 'if (this.links.byClusterId(clusterId) === undefined)',
    replace: 'if (this.links.byClusterId(clusterId) === null)',
    foundBy: LINKS_SPEC,
  },
  {
    name: 'region-stores-a-table-that-is-not-in-use',
    breaks: 'M28: nothing of a table is stored before all members have it, or older nodes would lose it',
    file: 'libs/store/src/node/regions/region-links.ts',
    find: '.filter((table) => isTableInUse(table, features))',
    replace: '.filter((table) => isTableInUse(table, features) || table.addedLater)',
    foundBy: LINKS_SPEC,
  },
  {
    name: 'joining-region-serves-clients',
    breaks: 'G9: a remove in a region that has not copied the film finds nothing, and the film arrives later',
    file: 'libs/store/src/node/regions/region-parts.ts',
    find: 'if (!links.isJoining || links.isRegional(key)) return null;',
    replace: 'if (!links.isJoining || links.isLinked || links.isRegional(key)) return null;',
    foundBy: LINKS_SPEC,
  },
  {
    name: 'region-serves-without-a-watermark',
    breaks: 'G9: a new region serves only once it has a watermark for every linked region',
    file: CHANGES,
    find: 'links.all.find((region) => !hasWatermark(region))',
    replace: 'links.all.find((region) => !hasWatermark(region) && !region.isDown)',
    foundBy: LINKS_SPEC,
  },
  {
    name: 'regions-feature-activates-itself',
    breaks: 'M28: a cluster with one region can still roll back',
    file: 'libs/store/src/node/membership/feature-activation.ts',
    find: 'feature !== REGIONS_FEATURE &&',
    replace: '(this.#isDemanded || feature !== REGIONS_FEATURE) &&',
    foundBy: LINKS_SPEC,
  },
];
