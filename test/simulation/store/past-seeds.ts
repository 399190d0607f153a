/**
 * Seeds that once failed, with the cause. The long suite runs all of them. Changing the simulator changes what a seed does, so an
 * important schedule also needs its own test in found-schedules.spec.ts. Set `copiesSorted` and `shrinksSizes` if `simulate`
 * does for that seed.
 */
export const PAST_SEEDS: readonly {
  readonly seed: number;
  readonly found: string;
  readonly isErratic?: true;
  readonly copiesSorted?: true;
  readonly shrinksSizes?: true;
}[] = [
  { seed: 35, found: 'a node that could not start because its disk failed was never started again' },
  {
    seed: 331,
    found:
      'a read at ALL failed while a restarted node was still asking its peers, before it may vote: the simulator has to retry',
  },
  {
    seed: 402,
    found: 'two replicas waited for each other because an old disk counted as whole before all peers knew its log position',
  },
  {
    seed: 435,
    found:
      'a rolled-back disk was not noticed while the only peer that knew its last writes was cut off: out of scope, see witness.ts',
  },
  {
    seed: 22,
    found: 'hints for a node that had left were readdressed again and again if the budget had no room for all at once',
  },
  { seed: 258, found: 'a remove relied on another one that was not on disk anywhere: see found-schedules.spec.ts' },
  { seed: 2497, found: 'the simulator asked the nodes that were up whether a node had left, but they knew only an older epoch' },
  {
    seed: 1894,
    found: 'a device with a short deadline left a hint in a healthy cluster: the simulator now counts hints once all is quiet',
  },
  { seed: 2733, found: 'same as 1894' },
  { seed: 10122, found: 'a damaged row that had moved to another node waited forever to be rebuilt: see row-release.spec.ts' },
  { seed: 70042, found: 'a rotten row and a replica with unsynced slots waited for each other: see durability.spec.ts' },
  { seed: 30023, found: 'the simulator cut the power of all machines of a `periodic` table, which is out of scope' },
  { seed: 30537, found: 'same as 30023' },
  {
    seed: 31475,
    found:
      'hints for a node that had left went to the same few of five replicas forever, for lack of room: see hinted-handoff.spec.ts',
  },
  {
    seed: 2966,
    found:
      'a dot was used twice after the disk failed during one write while another to the same row was prepared: see disk-trouble.spec.ts',
  },
  {
    seed: 50483,
    found: 'hints for two nodes that had left filled the budget, so none could be readdressed: see hinted-handoff.spec.ts',
  },
  { seed: 42877, found: 'the simulator compared replicas while the last write of a device was still arriving' },
  {
    seed: 32707,
    found: 'a gateway was cut off while all the nodes it knew were replaced: out of scope, see FaultScene.mayChangeMembers',
  },
  {
    seed: 2565,
    found:
      'a node whose join had been refused returned to the older release, and the members did not wait for it: see release-changes.ts',
  },
  { seed: 36, isErratic: true, found: 'a move cancelled a pending add, and the film was lost: see uncertain-writes.spec.ts' },
  {
    seed: 104,
    isErratic: true,
    found: 'a write overrode a pending add, but not what that add superseded: see uncertain-writes.spec.ts',
  },
  {
    seed: 1001767,
    isErratic: true,
    found: 'the simulated network reported a request as never sent, although its duplicate had been applied',
  },
  { seed: 1002494, isErratic: true, found: 'after a restore, the simulator recorded a repeated old write as a second operation' },
  { seed: 3005512, isErratic: true, found: 'after a restore, the simulator recorded each retry of a write as a new operation' },
  {
    seed: 3005601,
    isErratic: true,
    found: 'after a restore, the simulator recorded an unfinished write as beginning at its retry',
  },
  {
    seed: 3009522,
    isErratic: true,
    found: 'a value was dated before the pending write that it superseded, so an older value returned',
  },
];
