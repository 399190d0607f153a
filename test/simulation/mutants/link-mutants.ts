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
    foundBy: 'libs/data-tools/backup/restore/restore-store.spec.ts',
    test: 'is restored as a joining region',
  },
  {
    name: 'unlinked-cluster-is-served',
    breaks: 'G8: a cluster that is not linked can neither read nor write rows',
    file: ANSWERS,
    find: 'if (this.links.byClusterId(clusterId) === undefined)',
    replace: 'if (this.links.byClusterId(clusterId) === null)',
    foundBy: LINKS_SPEC,
    test: 'a cluster that is not linked',
  },
  {
    name: 'region-stores-a-table-that-is-not-in-use',
    breaks: 'M28: nothing of a table is stored before all members have it, or older nodes would lose it',
    file: 'libs/store/src/node/regions/region-links.ts',
    find: '.filter((table) => isTableInUse(table, features))',
    replace: '.filter((table) => isTableInUse(table, features) || table.addedLater)',
    foundBy: LINKS_SPEC,
    test: 'a table crosses only if',
  },
  {
    name: 'joining-region-serves-clients',
    breaks: 'G9: a remove in a region that has not copied the film finds nothing, and the film arrives later',
    file: 'libs/store/src/node/regions/region-parts.ts',
    find: 'if (!links.isJoining || links.isRegional(key)) return null;',
    replace: 'if (!links.isJoining || links.isLinked || links.isRegional(key)) return null;',
    foundBy: LINKS_SPEC,
    test: 'a new region rejects clients',
  },
  {
    name: 'region-serves-without-a-watermark',
    breaks: 'G9: a new region serves only once it has a watermark for every linked region',
    file: CHANGES,
    find: 'links.all.find((region) => !hasWatermark(region))',
    replace: 'links.all.find((region) => !hasWatermark(region) && !region.isDown)',
    foundBy: LINKS_SPEC,
    test: 'a new region rejects clients',
  },
  {
    name: 'regions-feature-activates-itself',
    breaks: 'M28: a cluster with one region can still roll back',
    file: 'libs/store/src/node/membership/feature-activation.ts',
    find: '!OWN_FEATURES.includes(feature) &&',
    replace: '(this.#demanded.size > 0 || !OWN_FEATURES.includes(feature)) &&',
    foundBy: LINKS_SPEC,
    test: 'never activates the feature',
  },
  {
    name: 'old-watermark-fails-the-health-check',
    breaks: "G7: lag never fails a region, because the survivor's watermark is old too",
    file: 'libs/store/src/node/regions/region-parts.ts',
    find: 'if (!links.isJoining || links.isRegional(key)) return null;',
    replace:
      'const isOld = this.status().links.some(({ watermarkMs }) => this.ports.clock.wallMs() - (watermarkMs ?? Infinity) > 300_000);\n    if (!(links.isJoining || isOld) || links.isRegional(key)) return null;',
    foundBy: 'libs/store/store-client/first-reads.spec.ts',
    test: 'its watermark is old',
  },
  {
    name: 'new-regions-copy-each-other',
    breaks: 'G9: a new region must copy a region that serves clients',
    file: CHANGES,
    find: 'ring?.isJoining === true',
    replace: 'ring === undefined',
    foundBy: LINKS_SPEC,
    test: 'two new regions cannot',
  },
];
