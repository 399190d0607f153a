/**
 * Decides whether each fault happened. A command that exits with 0 proves nothing, so the decision rests on the responses to the
 * load and on what fault-watch.ts saw. One sign that contradicts the fault outweighs any number of timeouts, because a busy
 * machine causes timeouts too.
 */
import type { ProcessRecord } from '@app/cluster-admin';
import { readAchieved } from '@app/history';
import { counted } from '@app/terminal';
import { expectationOf } from '../faults/fault-effects.js';
import type { FaultSpan } from '../faults/fault-injector.js';
import type { Poll, ProbeRead, ProcessState, Sightings, Timed } from '../faults/fault-watch.js';
import { zoneIn } from '../load/node-http.js';
import { isOperatorFault, targetsRegion } from '../script/drill-script.js';
import { peerNameOf } from '../target/regions.js';
import type { Evidence } from './evidence.js';

export interface FaultObservation {
  readonly what: string;
  /** `not observed` makes the drill inconclusive. With `not checked`, the drill had no means to see the fault. */
  readonly result: 'observed' | 'not observed' | 'not checked';
  readonly checks: readonly FaultCheck[];
}

export interface FaultCheck {
  readonly view: 'outside' | 'cluster';
  /** A clause, such as "the gateways of b stopped serving". */
  readonly expected: string;
  readonly result: 'seen' | 'contradicted' | 'not checked';
  /** A clause that says what the drill saw instead, or why it saw nothing. Absent if `result` is `seen`. */
  readonly saw?: string;
}

type Finding = Pick<FaultCheck, 'result' | 'saw'>;
type Watched = FaultSpan & Sightings;
type Response = Omit<ProbeRead, 'status'>;

/** A fault may take effect during this fraction of its duration, and must then last until the second fraction. */
const [ONSET_SHARE, LASTS_SHARE] = [0.5, 0.9];
/** A read that has been outstanding for this long counts as failed. */
const HANGS_AFTER_MS = 500;
/** An idle node sends a heartbeat every five seconds, and at most six per second. */
const [DETECTS_WITHIN_MS, DETECTS_PER_PEER_MS] = [6_000, 170];
/** A fault was interrupted if there is no sign against it for this long. */
const GAP_MS = 1_500;
const RETRANSMIT_MS = 200;
const CLOCK_TOLERANCE_MS = 2_500;
const NAMES_SHOWN = 6;
const USES_STORE: ReadonlySet<string> = new Set(['list', 'add', 'remove', 'move']);
const WITHOUT_QUORUM: ReadonlySet<string> = new Set(['ONE', 'ANY', 'SESSION']);

const SEEN: Finding = { result: 'seen' };
const contradicted = (saw: string): Finding => ({ result: 'contradicted', saw });
const unknown = (saw: string): Finding => ({ result: 'not checked', saw });
const TOO_SHORT = unknown('the fault ended before the drill could tell');
const NO_ADMIN = unknown('the drill has no admin access without --context');

export function observeFaults(evidence: Evidence): FaultObservation[] {
  return evidence.spans.flatMap((span): FaultObservation | [] => {
    const { fault, what, sightings, callsHit } = span;
    // The parts of a rolling restart are observed together.
    if (sightings === undefined && callsHit === undefined) return [];
    const checks =
      sightings === undefined || fault.kind === 'service' ? [serviceCheck(span)] : checksOf({ ...span, ...sightings }, evidence);
    const has = (result: Finding['result']): boolean => checks.some((check) => check.result === result);
    // Nothing else vouches for an operator's fault, whereas the cluster has confirmed a built-in one.
    const needsProof = isOperatorFault(fault) && evidence.stopReason === undefined;
    if (has('contradicted') || (needsProof && !has('seen'))) return { what, result: 'not observed', checks };
    return { what, result: has('seen') ? 'observed' : 'not checked', checks };
  });
}

/** Returns the reasons why the drill is inconclusive. */
export function faultGaps(observations: readonly FaultObservation[]): string[] {
  const gaps = observations.flatMap(({ what, result, checks }) => {
    const against = checks.filter((check) => check.result === 'contradicted');
    const reasons = (against.length > 0 ? against : checks).map(({ expected, saw }) => `expected that ${expected}, but ${saw}`);
    return result === 'not observed' ? `${what}: the fault was not observed: the drill ${reasons.join('; it ')}` : [];
  });
  return [...new Set(gaps)];
}

/** Returns a sentence for each effect of a fault that the drill could not check. */
export function uncheckedEffects(observations: readonly FaultObservation[]): string[] {
  const checks = observations.flatMap(({ result, checks }) => (result === 'not observed' ? [] : checks));
  const sentences = checks.flatMap(({ expected, result, saw }) =>
    result === 'not checked' ? `The drill did not check that ${expected}, because ${saw}.` : [],
  );
  return [...new Set(sentences)];
}

function checksOf(watched: Watched, evidence: Evidence): FaultCheck[] {
  const { fault, what } = watched;
  if (fault.kind === 'load') return [loadCheck(watched, evidence)];
  if (fault.kind === 'slow' || fault.kind === 'lossy') return [delayCheck(watched, evidence)];
  if (fault.kind === 'cut' && targetsRegion(fault)) return [regionCheck(fault.target, watched, evidence)];
  if (fault.kind === 'disk-full')
    return [stateCheck(watched, 'reported a full disk', ({ isDiskFull }) => isDiskFull, 'its storage still accepted writes')];
  if (fault.kind === 'clock-skew') {
    const isSkewed = ({ aheadMs = NaN }: ProcessState): boolean => Math.abs(aheadMs - fault.skewMs) <= CLOCK_TOLERANCE_MS;
    return [stateCheck(watched, 'reported a shifted clock', isSkewed, 'its clock was not off by that much')];
  }
  const expectation = expectationOf(fault);
  const checks = [
    ...(expectation === 'down' ? outageChecks(watched, evidence) : []),
    ...(expectation === 'restart' ? restartChecks(watched, evidence) : []),
    ...(isOperatorFault(fault) && fault.probe !== undefined ? [probeCheck(watched)] : []),
  ];
  const expected = `the fault "${what}" took effect`;
  return checks.length > 0
    ? checks
    : [{ view: 'outside', expected, ...unknown('its step gives it no way to tell: add a "zone", a "target" or a "probe"') }];
}

function outageChecks(watched: Watched, evidence: Evidence): FaultCheck[] {
  const { fault, scope, reads, polls, startMs, healMs } = watched;
  const { zones, plan, run } = evidence;
  // A process that is only cut off still responds, and its zone still serves the requests that need no other zone.
  const mayBeCut = fault.kind === 'cut' || isOperatorFault(fault);
  const responses = responsesDuring(watched, evidence).filter(
    (response) => !mayBeCut || spansZones(response, zoneOf(response, evidence)),
  );
  const [gateways, stores] = [withRole(scope.processes, 'gateway'), withRole(scope.processes, 'store')];
  const others = scope.processes.filter((one) => !stores.includes(one) && (stores.length === 0 || !gateways.includes(one)));
  const repliesOf = (process: ProcessRecord, isSilent: boolean): number[] =>
    repliesDuring(watched, process).flatMap(({ sentMs, state }) => ((state === null) === isSilent ? sentMs : []));
  const checks: FaultCheck[] = [];

  if (gateways.length + scope.gatewayZones.length > 0) {
    const isAffected = (response: Response): boolean =>
      scope.gatewayZones.includes(zoneOf(response, evidence)) || isNamed('gateway', gateways, response, evidence);
    const failed = during(watched, reads, Infinity).filter(
      ({ gateway, status, sentMs, endMs }) =>
        scope.gatewayZones.includes(zones[gateway]!) &&
        (endMs < healMs ? status === null || status >= 500 : healMs - sentMs >= HANGS_AFTER_MS),
    );
    // Behind a load balancer, only the absence of a zone shows, and only if the zone had been in use.
    const wasUsed = run.claims.some((claim) => claim.endMs < startMs && isAffected(claim));
    const avoided = wasUsed ? responses.filter((response) => !isAffected(response)) : [];
    const isDirect = !plan.isBalanced && scope.gatewayZones.length > 0;
    checks.push({
      view: 'outside',
      expected: `${subjectOf('gateways', scope.gatewayZones, gateways)} stopped serving`,
      ...lasted(watched, 'a request was served there', {
        against: timesOf(responses.filter(isAffected)),
        supporting: timesOf(isDirect ? failed : avoided),
        otherwise: isDirect || wasUsed ? TOO_SHORT : unknown('no request had been served there before the fault'),
      }),
    });
  }

  if (stores.length + scope.storeZones.length > 0) {
    const replicasOf = ({ achieved }: Response) => readAchieved(achieved)?.zones ?? [];
    const tookPart = (response: Response): boolean =>
      isNamed('node', stores, response, evidence) ||
      replicasOf(response).some((zone) => scope.storeZones.includes(regionOf(response, evidence) + zone));
    const against = [...timesOf(responses.filter(tookPart)), ...(mayBeCut ? [] : stores.flatMap((one) => repliesOf(one, false)))];
    const lacksReplica = (read: Response): boolean =>
      readAchieved(read.achieved)?.isFallback === true && replicasOf(read).length > 0 && !tookPart(read);
    const supporting = [
      ...timesOf(during(watched, reads).filter(lacksReplica)),
      ...stores.flatMap((one) => repliesOf(one, true)),
      // Only the load can show this for a node that is cut off, because its admin port still responds.
      ...(fault.kind === 'cut' ? timesOf(responses.filter((response) => !tookPart(response))) : []),
    ];
    const subject = subjectOf('store nodes', scope.storeZones, stores);
    const hasZones = run.claims.some((claim) => replicasOf(claim).length > 0);
    const otherwise = hasZones ? TOO_SHORT : unknown('the responses do not name their replicas');
    checks.push(
      {
        view: 'outside',
        expected: `${subject} stopped responding`,
        ...lasted(watched, 'a replica responded there', { against, supporting, otherwise }),
      },
      {
        view: 'cluster',
        expected: `the other store nodes reported ${subject} as down`,
        ...(polls === null ? NO_ADMIN : peersFinding(watched, stores, against)),
      },
    );
  }

  if (others.length > 0) {
    const isDown = ({ name }: ProcessRecord, { stopped, replies }: Poll): boolean => {
      const reply = replies.get(name);
      return stopped.includes(name) || (reply !== undefined && reply.endMs < healMs && !reply.state?.isReady);
    };
    const [down, up] = [true, false].map((wanted) =>
      timesOf(pollsDuring(watched).filter((poll) => others.every((one) => isDown(one, poll)) === wanted)),
    );
    checks.push({
      view: 'cluster',
      expected: `the cluster reported ${namesOf(others)} as down`,
      ...lasted(watched, 'it reported a running process', {
        against: mayBeCut ? [] : up!,
        supporting: down!,
        otherwise: mayBeCut && up!.length > 0 ? unknown('a process can be ready although it is cut off') : TOO_SHORT,
      }),
    });
  }
  return checks;
}

/** @param aliveMs the times at which the nodes were seen to respond */
function peersFinding(watched: Watched, stores: readonly ProcessRecord[], aliveMs: readonly number[]): Finding {
  if (stores.length === 0) return unknown('the cluster has no store nodes of the built-in engine there');
  const names = stores.map((store) => peerNameOf(store, store));
  const lastAliveMs = aliveMs.reduce((last, ms) => Math.max(last, ms), watched.inForceMs);
  const isRefuted = lastAliveMs >= middleOf(watched);
  // The peers can notice only a fault that has taken effect.
  const onsetMs = isRefuted ? watched.inForceMs : lastAliveMs;
  const views = pollsDuring(watched).flatMap(({ sentMs, replies }) => {
    const observers = [...replies].flatMap(([name, { endMs, state }]) => {
      if (state === null || endMs >= watched.healMs || watched.scope.processes.some((one) => one.name === name)) return [];
      if (!names.every((node) => node in state.peers)) return [];
      // An observer that is itself cut off reports every peer as down.
      const spared = Object.keys(state.peers).filter((peer) => !names.includes(peer));
      return spared.length > 0 && !Object.values(state.peers).includes(true) ? [] : [state.peers];
    });
    const up = names.filter((name) => observers.every((peers) => peers[name]));
    return observers.length === 0 ? [] : [{ sentMs, up, peers: observers[0]! }];
  });
  const late = views.filter(
    ({ sentMs, up, peers }) =>
      up.length > 0 && sentMs >= onsetMs + DETECTS_WITHIN_MS + DETECTS_PER_PEER_MS * Object.keys(peers).length,
  );
  const finding = lasted(watched, `they reported ${late.at(-1)?.up.join(', ')} as up`, {
    against: timesOf(late),
    supporting: timesOf(views.filter(({ up }) => up.length === 0)),
    otherwise: views.length > 0 ? unknown('they had too little time to notice') : unknown('none of them responded in time'),
  });
  // This names the zone that a fault hit by mistake.
  const { up = [], peers = {} } = views.at(-1) ?? {};
  const instead = Object.keys(peers).filter((name) => !peers[name] && !names.includes(name));
  const isMisplaced = up.length > 0 && instead.length > 0 && (finding.result === 'contradicted' || isRefuted);
  return isMisplaced ? contradicted(`they reported ${instead.join(', ')} as down instead`) : finding;
}

function restartChecks({ scope, reads, polls, startMs }: Watched, { zones, plan, stopReason }: Evidence): FaultCheck[] {
  const processes = scope.processes.filter(({ role }) => role === 'store' || role === 'gateway');
  const [before, after] = [polls?.find(({ sentMs }) => sentMs <= startMs), polls?.findLast(({ sentMs }) => sentMs > startMs)];
  const hasRestarted = ({ name }: ProcessRecord): boolean | null => {
    const [first, last] = [before, after].map((poll) => poll?.replies.get(name)?.state);
    // 0.4.0 does not report this time.
    return first && last && (first.startedAtMs ?? last.startedAtMs) !== undefined ? first.startedAtMs !== last.startedAtMs : null;
  };
  const [same, unsure] = [false, null].map((wanted) => processes.filter((one) => hasRestarted(one) === wanted));
  const stopped = stopReason !== undefined && unknown('the drill was stopped');
  const cluster =
    (polls === null && NO_ADMIN) ||
    (same!.length > 0 && (stopped || contradicted(`the start time of ${namesOf(same!)} did not change`))) ||
    (unsure!.length > 0 && unknown(`${namesOf(unsure!)} reported no start time`)) ||
    (processes.length === 0 ? unknown('the cluster knows no processes there') : SEEN);
  const subject =
    processes.length > 0 ? namesOf(processes) : subjectOf('processes', [...scope.gatewayZones, ...scope.storeZones], []);
  const checks: FaultCheck[] = [{ view: 'cluster', expected: `${subject} restarted`, ...cluster }];
  if (scope.gatewayZones.length === 0) return checks;
  const hasFailed = (zone: string): boolean =>
    reads.some(({ gateway, status }) => zones[gateway] === zone && (status === null || status >= 500));
  // A quick restart can fall between two reads, so the start times take precedence.
  const outside =
    (plan.isBalanced && unknown('a load balancer hides that')) ||
    (scope.gatewayZones.every(hasFailed) && SEEN) ||
    stopped ||
    (cluster === SEEN ? unknown : contradicted)('every probe was served');
  const expected = `${subjectOf('gateways', scope.gatewayZones, [])} stopped serving for a moment`;
  return [{ view: 'outside', expected, ...outside }, ...checks];
}

function probeCheck(watched: Watched): FaultCheck {
  const [before, ...later] = watched.probeRuns;
  const [supporting, against] = [true, false].map((wanted) =>
    timesOf(during(watched, later).filter(({ hasSucceeded }) => hasSucceeded === wanted)),
  );
  return {
    view: 'outside',
    expected: "the step's probe detected the fault",
    ...(before?.hasSucceeded
      ? contradicted('the probe already succeeded before the fault')
      : lasted(watched, 'the probe failed', { against: against!, supporting: supporting!, otherwise: TOO_SHORT })),
  };
}

/** Checks a state that each affected store node must report at least once. */
function stateCheck(watched: Watched, expected: string, holds: (state: ProcessState) => boolean, instead: string): FaultCheck {
  const stores = withRole(watched.scope.processes, 'store');
  const missing = stores.filter((one) => !repliesDuring(watched, one).some(({ state }) => state && holds(state)));
  const refuting = missing.find((one) =>
    repliesDuring(watched, one).some(
      ({ state, sentMs }) => state && sentMs >= Math.max(middleOf(watched), watched.inForceMs + GAP_MS),
    ),
  );
  const finding = refuting ? contradicted(`${refuting.name} reported that ${instead}`) : missing.length > 0 ? TOO_SHORT : SEEN;
  return { view: 'cluster', expected: `${namesOf(stores)} ${expected}`, ...finding };
}

function delayCheck(watched: Watched, evidence: Evidence): FaultCheck {
  const { fault, scope } = watched;
  const delaysMs = responsesDuring(watched, evidence)
    .filter((one) => isNamed('gateway', scope.processes, one, evidence) || isNamed('node', scope.processes, one, evidence))
    .map(({ sentMs, endMs }) => endMs - sentMs)
    .sort((a, b) => a - b);
  const check = { view: 'outside', expected: `responses of ${namesOf(scope.processes)} were delayed` } as const;
  if (delaysMs.length === 0) return { ...check, ...unknown('none came from there during the fault') };
  // Losses are random, so their absence proves nothing.
  if (fault.kind !== 'slow')
    return { ...check, ...(delaysMs.at(-1)! >= RETRANSMIT_MS ? SEEN : unknown('no response waited for a retransmission')) };
  const medianMs = delaysMs[delaysMs.length >> 1]!;
  // Timers may fire a millisecond early.
  return {
    ...check,
    ...(medianMs >= fault.delayMs - 1 ? SEEN : contradicted(`half of them took at most ${medianMs.toFixed(1)} ms`)),
  };
}

function regionCheck(region: string, { inForceMs, healMs }: Watched, { watermarks = [] }: Evidence): FaultCheck {
  const samples = watermarks.filter(({ from, atMs }) => from === region && atMs >= inForceMs && atMs < healMs);
  const hasAdvanced = samples.some(({ watermarkMs }) => watermarkMs > inForceMs + GAP_MS);
  const finding = hasAdvanced ? contradicted('its watermark kept advancing') : samples.length > 0 ? SEEN : TOO_SHORT;
  return { view: 'cluster', expected: `the other regions stopped receiving the writes of ${region}`, ...finding };
}

function loadCheck({ inForceMs, healMs }: Watched, { run }: Evidence): FaultCheck {
  const isSent = run.samples.some(({ dueMs }) => dueMs >= inForceMs && dueMs < healMs);
  return { view: 'outside', expected: 'requests were sent at the changed rate', ...(isSent ? SEEN : TOO_SHORT) };
}

const serviceCheck = ({ callsHit }: FaultSpan): FaultCheck => ({
  view: 'cluster',
  expected: 'the gateways delayed or failed calls to the service',
  ...(callsHit ? SEEN : contradicted('the fault did not affect any call; add a route that uses the service to --mix')),
});

/**
 * Judges an effect that must last, from the times of the signs against it and of those that support it.
 * @param sign a clause that describes a sign against the effect
 */
function lasted(
  watched: Watched,
  sign: string,
  { against, supporting, otherwise }: { against: readonly number[]; supporting: readonly number[]; otherwise: Finding },
): Finding {
  const { inForceMs, healMs } = watched;
  const times = against.filter((ms) => ms <= inForceMs + LASTS_SHARE * (healMs - inForceMs)).sort((a, b) => a - b);
  const lastMs = times.at(-1) ?? -Infinity;
  if (lastMs < middleOf(watched)) return supporting.some((ms) => ms > lastMs) ? SEEN : otherwise;
  const seconds = (ms: number): string => `${((ms - inForceMs) / 1_000).toFixed(1)} s`;
  const returnedMs = times.findLast((ms, index) => {
    const previousMs = times[index - 1] ?? inForceMs;
    return ms - previousMs >= GAP_MS && supporting.some((other) => other > previousMs && other < ms);
  });
  return contradicted(
    returnedMs === undefined
      ? `${sign} as late as ${seconds(lastMs)} into the fault of ${seconds(healMs)}`
      : `the fault ended by itself: ${sign} again, for an attempt that began after ${seconds(returnedMs)} of ${seconds(healMs)}`,
  );
}

const middleOf = ({ inForceMs, healMs }: Watched): number => inForceMs + ONSET_SHARE * (healMs - inForceMs);
const timesOf = (signs: readonly Pick<Timed, 'sentMs'>[]): number[] => signs.map(({ sentMs }) => sentMs);
const withRole = (processes: readonly ProcessRecord[], wanted: string): ProcessRecord[] =>
  processes.filter(({ role }) => role === wanted);

/** Returns what was sent while the fault was in force, and ended before `untilMs`. */
const during = <T extends Timed>({ inForceMs, healMs }: Watched, all: readonly T[], untilMs = healMs): T[] =>
  all.filter(({ sentMs, endMs }) => sentMs >= inForceMs && sentMs < healMs && endMs < untilMs);

const pollsDuring = ({ polls, inForceMs, healMs }: Watched): Poll[] =>
  (polls ?? []).filter(({ sentMs }) => sentMs >= inForceMs && sentMs < healMs);

const repliesDuring = (watched: Watched, { name }: ProcessRecord) =>
  during(
    watched,
    pollsDuring(watched).flatMap(({ sentMs, replies }) => (replies.has(name) ? { sentMs, ...replies.get(name)! } : [])),
  );

/** Returns the successful responses in order of time. A team's route may respond without the store, so those are left out. */
const responsesDuring = (watched: Watched, { run }: Evidence): Response[] =>
  during<Response>(watched, [
    ...run.claims.filter(({ kind }) => USES_STORE.has(kind)),
    ...watched.reads.filter(({ status }) => status === 200),
  ]).sort((a, b) => a.sentMs - b.sentMs);

/** Whether a response needed a zone other than its gateway's. Cassandra does not name the zones of its replicas. */
function spansZones({ achieved }: Response, ownZone: string): boolean {
  const { level = 'ONE', zones = [] } = readAchieved(achieved) ?? {};
  return zones.length > 0 ? zones.some((zone) => zone !== ownZone.split('/').at(-1)) : !WITHOUT_QUORUM.has(level);
}

const zoneOf = ({ gateway, servedBy }: Response, { plan, zones }: Evidence): string =>
  plan.isBalanced ? (zoneIn(servedBy) ?? '') : zones[gateway]!;

/** Across regions, the names of zones and processes begin with their region, which the headers omit. */
const regionOf = ({ gateway }: Response, { plan }: Evidence): string => (plan.regions ? `${plan.regions[gateway]}/` : '');

function isNamed(
  field: 'gateway' | 'node',
  processes: readonly ProcessRecord[],
  response: Response,
  evidence: Evidence,
): boolean {
  const name = response.servedBy
    .split('; ')
    .find((part) => part.startsWith(`${field}=`))
    ?.slice(field.length + 1);
  return processes.some((process) => process.name === `${regionOf(response, evidence)}${name}`);
}

const subjectOf = (noun: string, zones: readonly string[], processes: readonly ProcessRecord[]): string =>
  zones.length > 0 && processes.every(({ zone }) => zones.includes(zone!))
    ? `the ${noun} of ${[...new Set(zones)].join(', ')}`
    : namesOf(processes);

function namesOf(processes: readonly ProcessRecord[]): string {
  const names = processes.slice(0, NAMES_SHOWN).map(({ name }) => name);
  return names.join(', ') + (processes.length > NAMES_SHOWN ? ` and ${counted(processes.length - NAMES_SHOWN, 'other')}` : '');
}
