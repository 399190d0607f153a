/** Measures how restarts, rebuilds, backups, imports and restores scale with the amount of data on a store node. */
import type { Bench } from '../bench.js';
import { type Finding, type GoalFigure, prose } from '../report.js';
import { SHORT_LIST } from '../targets.js';
import { measureNodes, type NodeFigures } from './measure.js';

export async function largeNode(bench: Bench): Promise<Finding> {
  const { smallNodeFavorites, largeNodeFavorites, favorites: imported, starts } = bench.size;
  const columns: NodeFigures[] = [];
  for (const favorites of new Set([smallNodeFavorites, largeNodeFavorites])) columns.push(await measureNodes(bench, favorites));
  const row = (what: string, of: (figures: NodeFigures) => string | number): (string | number)[] => [what, ...columns.map(of)];
  return {
    name: 'Large nodes',
    summary: prose`Each of three store nodes holds all favorites, in lists of ${SHORT_LIST}. A node is ready once it counts toward
      read quorums. Starts are medians of ${starts} runs, and the others are single runs. The last column's load is
      ${columns.at(-1)!.addsPerSecond} adds per second.`,
    failures: columns.flatMap(({ rebuild, backup }) => [
      ...rebuild.failures.map((failure) => `${failure} in a rebuild`),
      ...backup.failures.map((failure) => `${failure} in a backup`),
    ]),
    summaryTable: [
      row('Favorites on each node', ({ favorites }) => favorites.toLocaleString('en')),
      row('Ready after a clean stop, s', ({ cleanStart }) => cleanStart.votes),
      row('Ready after a kill, s', ({ afterKill }) => afterKill.votes),
      row('Background repair works after a kill, s', ({ afterKill }) => afterKill.complete),
      row('Rebuild of an empty disk, s', ({ emptyDisk }) => emptyDisk.votes),
      row('Rebuild under load, s', ({ rebuild }) => rebuild.seconds),
      row('Backup under load, s', ({ backup }) => backup.seconds),
      row('Size of the backup, MB', ({ backupBytes }) => backupBytes / 1e6),
      row('Restore of the cluster, s', ({ restore }) => restore),
      row('CSV import, favorites per second', ({ importedPerSecond }) => importedPerSecond),
      row('Peak private memory, MB', ({ peakMemoryBytes }) => peakMemoryBytes / 1e6),
    ],
    how: [
      `Each of three store nodes holds all favorites, in lists of ${SHORT_LIST} random films. The goals apply to the last column.`,
      `A node's times are measured from the start of its process. Times after a clean stop and after a kill are medians of ${starts} runs; the others are single runs.`,
      'The baseline is the time that a node needs to load its own checkpoint into an empty table.',
      'Adds during a rebuild are measured from when the node starts listening until it votes (counts toward read quorums).',
      `The import adds ${imported.toLocaleString('en')} favorites from a CSV file. The restore is timed from \`npm start\` with \`TRIPTYCH_RESTORE\` until "ready", after the original cluster has been deleted.`,
    ].join('\n'),
    goals: goalsOf(columns.at(-1)!),
    table: [
      row('favorites on each node', ({ favorites }) => favorites.toLocaleString('en')),
      row('loading its own checkpoint (baseline), s', ({ checkpointLoad }) => checkpointLoad),
      row('empty disk, until the node votes, s', ({ emptyDisk }) => emptyDisk.votes),
      row('empty disk, without the start and the fixed wait, s', ({ emptyDisk }) => emptyDisk.working),
      row('clean start, until the node votes, s', ({ cleanStart }) => cleanStart.votes),
      row('clean start, until anti-entropy and item counts work, s', ({ cleanStart }) => cleanStart.complete),
      row('process killed, until the node votes, s', ({ afterKill }) => afterKill.votes),
      row('process killed, until anti-entropy and item counts work, s', ({ afterKill }) => afterKill.complete),
      row('restore of the cluster, s', ({ restore }) => restore),
      row('import, favorites per second', ({ importedPerSecond }) => importedPerSecond),
      row('load, adds per second', ({ addsPerSecond }) => addsPerSecond),
      row('rebuild under load, s', ({ rebuild }) => rebuild.seconds),
      row('backup under load, s', ({ backup }) => backup.seconds),
      row('peak private memory of a store node, MB', ({ peakMemoryBytes }) => peakMemoryBytes / 1e6),
    ],
  };
}

function goalsOf(figures: NodeFigures): GoalFigure[] {
  const { checkpointLoad, cleanStart, afterKill, emptyDisk } = figures;
  const goal = (what: string, value: number, atMost: number, unit: GoalFigure['unit'] = ''): GoalFigure => ({
    what: `large node: ${what}`,
    value,
    atMost,
    unit,
  });
  return [
    goal('rebuild without its fixed wait, relative to loading a checkpoint', emptyDisk.working / checkpointLoad, 4),
    goal('time to vote after a kill, relative to a clean start', afterKill.votes / cleanStart.votes, 2),
    goal('time from a clean start until anti-entropy and item counts work', cleanStart.complete, 10, 's'),
    goal('restore of a million favorites', figures.restore / (figures.favorites / 1e6), 12, 's'),
    goal('import of a million favorites', 1e6 / figures.importedPerSecond, 20, 's'),
    goal('peak memory', figures.peakMemoryBytes / 1e6, 376, 'MB'),
  ];
}
