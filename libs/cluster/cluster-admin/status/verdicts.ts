/** The verdicts of `triptych status` and `triptych ok-to-stop`. Both are negative if the survey is not enough to decide. */
import type { StoreReport } from '@app/admin-api';
import { checkLayout, type Survival } from '@app/store';
import { UsageError } from '@app/terminal';
import { apiGatewaysOf, applicationsOf, multiZoneApplicationsOf } from './applications.js';
import { cassandraRingOf, hasGateways, type OutageCheck, outageCheckOf } from './availability.js';
import { type Finding, findingsOf, pendingChangesOf } from './findings.js';
import { catchUpProblem, gatewayFault, isAtReserve, storeFault } from './process-faults.js';
import { membershipOf, type Survey } from './survey.js';

export interface Verdict {
  readonly ok: boolean;
  readonly summary: string;
  /** A positive verdict can also have findings, if the cluster does not depend on the affected processes. */
  readonly findings: readonly Finding[];
}

export interface SurvivalVerdict extends Verdict {
  /** The loss that the cluster was created to survive. */
  readonly survive: Survival;
}

interface Place {
  readonly name: string;
  readonly zone: string;
  readonly workerOf: string | undefined;
  readonly isGateway: boolean;
}

const SURVIVES: Readonly<Record<Survival, string>> = {
  zone: 'survives the loss of any zone',
  node: 'survives the loss of any store node, but was not created to survive the loss of a zone',
  nothing: 'serves all lists, but was not created to survive any loss',
};

/** Decides whether the cluster would survive the loss that it was created for, such as the loss of a zone. */
export function survivalVerdict(survey: Survey): SurvivalVerdict {
  const survive = survivalOf(survey);
  const verdict = (ok: boolean, summary: string): SurvivalVerdict => ({ ok, survive, summary, findings: findingsOf(survey) });
  const unknown = undecidedReason(survey);
  if (unknown !== null) return verdict(false, unknown);
  const outageWithout = outageCheckOf(survey);
  const risks = survey.risks ?? [];
  if (outageWithout(new Set()) !== null || risks.some(({ effect }) => effect === 'failing'))
    return verdict(false, 'some lists may be unavailable now');
  const full = nodesWithoutRoom(survey);
  const cause = `for lack of room on ${full.join(', ')}`;
  if (full.length > 0 && outageWithout(new Set(full)) !== null) return verdict(false, `adds fail now ${cause}`);
  const places = placesOf(survey);
  const losses = {
    zone: places.map(({ zone }) => zone),
    node: places.flatMap((one) => (one.isGateway ? [] : (one.workerOf ?? one.name))),
    nothing: [],
  };
  const named = (loss: string): string => (loss.startsWith(survive) ? loss : `${survive} ${loss}`);
  const weaknessOf = (serving?: readonly string[], absent: readonly string[] = []): string | null => {
    const fatal = [...new Set(losses[survive])].filter((loss) => {
      const lost = places.filter(({ name, zone, workerOf }) => (survive === 'zone' ? zone : (workerOf ?? name)) === loss);
      return outageWithout(new Set([...absent, ...lost.map(({ name }) => name)]), serving) !== null;
    });
    return fatal.length === 0 ? null : `does not survive the loss of ${fatal.sort().map(named).join(' or ')}`;
  };
  const weakness = weaknessOf();
  if (weakness !== null) return verdict(false, weakness);
  const weaknessOfAdds = full.length === 0 ? null : weaknessOf(undefined, full);
  if (weaknessOfAdds !== null) return verdict(false, `${weaknessOfAdds}, because adds would fail ${cause}`);
  const weakApplications = applicationsOf(survey).flatMap(({ name, processes, onlyZone }) => {
    const problem = outageWithout(new Set(), processes) === null ? weaknessOf(processes) : 'is unavailable now';
    return problem === null ? [] : { detail: `${name} ${problem}`, isFatal: onlyZone === null };
  });
  // An application without replicas may be a job that has ended.
  const gone = [...multiZoneApplicationsOf(survey)].flatMap((name) =>
    survey.record.processes.some(({ replicaOf }) => replicaOf === name) ? [] : `${name} has no replicas`,
  );
  // A second name for one zone would count as a second zone.
  const strayZones = survey.record.processes.flatMap(({ replicaOf, zone }) =>
    replicaOf === undefined || places.some((place) => !place.isGateway && place.zone === zone)
      ? []
      : `the zone ${zone} of ${replicaOf} has no store nodes, so check its name`,
  );
  const settings = risks.flatMap(({ effect, detail }) => (effect === 'caveat' ? detail : []));
  const caveats = [...uncheckedApplications(survey), ...gone, ...new Set(strayZones), ...failingCalls(survey), ...settings];
  const details = [...weakApplications.map(({ detail }) => detail), ...lackOfRoom(survey), ...caveats].join(', and ');
  if (weakApplications.some(({ isFatal }) => isFatal)) return verdict(false, details);
  if (details !== '') return verdict(true, `${SURVIVES[survive]}, except that ${details}`);
  if (!hasGateways(survey))
    return verdict(true, `${SURVIVES[survive]}, but knows no gateways, so only its store nodes are checked`);
  const isExternal = places.every(({ isGateway }) => isGateway);
  return verdict(true, `${SURVIVES[survive]}${isExternal ? ', provided that Cassandra does, which is not checked' : ''}`);
}

/** Returns whether a verdict is positive without any finding or caveat. */
export const isUnqualified = ({ summary, survive, findings }: SurvivalVerdict): boolean =>
  summary === SURVIVES[survive] && findings.length === 0;

/**
 * Decides whether every list would keep its quorums, and a gateway would remain ready, without the given processes and zones.
 * A store node counts toward a quorum only after it has caught up, and the other running gateways must be ready, so that a
 * rolling restart does not continue too early. Each application must remain available too.
 * @throws UsageError if a target is not the name of a process or zone
 */
export function stopVerdict(survey: Survey, targets: readonly string[]): Verdict & { readonly processes: readonly string[] } {
  const places = placesOf(survey);
  const unknown = targets.find((target) => !places.some(({ name, zone }) => name === target || zone === target));
  if (unknown !== undefined) {
    const known = [...new Set([...places.map(({ zone }) => zone), ...places.map(({ name, workerOf }) => workerOf ?? name)])].join(
      ', ',
    );
    throw new UsageError(`there is no zone, store node or gateway ${JSON.stringify(unknown)}: choose from ${known}`);
  }
  const stopping = places.filter(({ name, zone, workerOf = name }) =>
    [name, zone, workerOf].some((one) => targets.includes(one)),
  );
  const processes = stopping.map(({ name }) => name);
  const named = stopping.flatMap(({ name, workerOf = '' }) => (processes.includes(workerOf) ? [] : name)).join(', ');
  const behind = nodesCatchingUp(survey, processes);
  const outageWithout = outageCheckOf(survey);
  const absent = new Set([...processes, ...behind.map(({ process }) => process)]);
  const interrupted = applicationsInterrupted(survey, outageWithout, absent);
  const outage =
    undecidedReason(survey) ??
    outageWithout(absent) ??
    unreadyGateway(survey, processes) ??
    interrupted.find(({ isAvoidable }) => isAvoidable)?.detail ??
    imminentChange(survey, processes);
  const findings = [...findingsOf(survey), ...behind].filter(({ process }) => !processes.includes(process));
  const caveats = [...interrupted.map(({ detail }) => detail), ...uncheckedApplications(survey), ...lackOfRoom(survey, processes)]
    .map((detail, at) => `, ${at === 0 ? 'but' : 'and'} ${detail}`)
    .join('');
  const summary = outage === null ? `ok to stop ${named}${caveats}` : `not ok to stop ${named}: ${outage}`;
  return { ok: outage === null, summary, findings, processes };
}

/** Returns the verdict as the last line, below its findings. */
export const verdictLines = ({ summary, findings }: Verdict, prefix: string = ''): string[] => [
  ...findings.flatMap(({ detail, remedy }) => (remedy === null ? detail : [detail, `  ${remedy}`])),
  `${prefix}${summary}`,
];

const uncheckedApplications = (survey: Survey): string[] =>
  applicationsOf(survey).flatMap(({ name, isUnchecked }) => (isUnchecked ? `the readiness of ${name} is unknown` : []));

/** These gateways are ready, although some of their routes fail. */
function failingCalls({ gateways }: Survey): string[] {
  const effects = { service: 'calls to a service fail', migration: 'writes fail' };
  return Object.entries(effects).flatMap(([wanted, effect]) => {
    const names = [...gateways].flatMap(([name, { problems = [] }]) =>
      problems.some(({ kind }) => kind === wanted) ? name : [],
    );
    return names.length === 0 ? [] : `${effect} on ${names.sort().join(', ')}`;
  });
}

function undecidedReason(survey: Survey): string | null {
  if (survey.risks === null) return 'cannot tell, because no gateway reports the settings';
  if (membershipOf(survey) !== null || survey.record.processes.every(({ role }) => role !== 'store')) return null;
  return survey.stores.size === 0 ? 'cannot tell, because no store node responds' : 'the cluster is not serving yet';
}

const nodesWithoutRoom = ({ stores }: Survey): string[] =>
  [...stores].flatMap(([name, report]) => (isAtReserve(report) ? name : [])).sort();

/** For `ok-to-stop`, this is only a caveat, because hosts may have to restart in order to get larger disks. */
function lackOfRoom(survey: Survey, stopping: readonly string[] = []): string[] {
  const names = nodesWithoutRoom(survey).filter((name) => !stopping.includes(name));
  return names.length === 0 ? [] : [`adds may fail for lack of room on ${names.join(', ')}`];
}

function unreadyGateway(survey: Survey, stopping: readonly string[]): string | null {
  const isUnready = (name: string): boolean => gatewayFault(name, survey.gateways.get(name))?.kind === 'not-ready';
  const name = apiGatewaysOf(survey).find((one) => !stopping.includes(one) && isUnready(one));
  return name === undefined ? null : `${name} is not ready yet`;
}

/** Returns the applications that are available now, but would not be without the `absent` processes. */
function applicationsInterrupted(
  survey: Survey,
  outageWithout: OutageCheck,
  absent: ReadonlySet<string>,
): { readonly detail: string; readonly isAvoidable: boolean }[] {
  return applicationsOf(survey).flatMap(({ name, processes, onlyZone }) => {
    if (outageWithout(new Set(), processes) !== null || outageWithout(absent, processes) === null) return [];
    const isAvoidable = onlyZone === null || !processes.every((process) => absent.has(process));
    return { detail: `${name} would be unavailable`, isAvoidable };
  });
}

/**
 * A host begins to join or to change its workers by itself, and needs both other zones until that change has ended. If the changes of
 * several hosts are stuck, it must be possible to revert them one by one. A node that is down delays a change too, but it may
 * return between the verdict and the stop.
 */
function imminentChange(survey: Survey, stopping: readonly string[]): string | null {
  const members = membershipOf(survey)?.members ?? [];
  if (!members.some(({ node }) => stopping.includes(node))) return null;
  const changes = pendingChangesOf(survey);
  const isReverting = changes.some(({ process }) => stopping.includes(process));
  const mayBegin = ({ process }: Finding): boolean => !isReverting || survey.stores.get(process)?.resizeObstacle === null;
  const change = changes.find((one) => !stopping.includes(one.process) && mayBegin(one));
  if (change === undefined) return null;
  const silent = members.find(({ node, workerOf }) => workerOf === undefined && !survey.stores.has(node));
  return silent === undefined
    ? change.detail
    : `${change.detail}; ${silent.node} does not respond, so restart or replace it first`;
}

function survivalOf(survey: Survey): Survival {
  const survive = membershipOf(survey)?.survive ?? survey.record.survive ?? 'zone';
  const cassandra = cassandraRingOf(survey.record);
  // `--survive` was checked against the planned store nodes, but a zone has only one Cassandra node.
  return cassandra === null || checkLayout(cassandra.members, cassandra.replicationFactor, survive).ok ? survive : 'nothing';
}

/**
 * Returns the gateways and nodes with their zones. If a node's actual zone differs from the zone in the membership, the actual
 * zone is used.
 */
function placesOf(survey: Survey): Place[] {
  const { members = [], next } = membershipOf(survey) ?? {};
  const places = [
    ...[...members, ...(next ?? [])].map(({ node, zone, workerOf }) => ({ name: node, zone, workerOf, isGateway: false })),
    ...survey.record.processes.flatMap(({ name, zone, role, workerOf }) =>
      zone === null || role === 'cache' ? [] : { name, zone, workerOf, isGateway: role === 'gateway' },
    ),
  ];
  return [...new Map(places.map((place) => [place.name, place])).values()];
}

/**
 * Returns the healthy nodes that a peer does not yet consider up to date. Only reports from healthy peers are used, because a
 * peer that is cut off reports all other nodes as unreachable. If a peer is about to stop, its broken links are ignored, but the
 * hints that it can still deliver are taken into account.
 */
function nodesCatchingUp({ stores }: Survey, stopping: readonly string[]): Finding[] {
  const healthy = [...stores].filter(([name, report]) => storeFault(name, report) === null);
  const problemAt = (name: string, peer: string, report: StoreReport): string | null =>
    peer === name || (stopping.includes(peer) && report.peers?.[name]?.state !== 'up')
      ? null
      : catchUpProblem(name, peer, report);
  return healthy.flatMap(([name]) => {
    const [detail] = healthy.flatMap(([peer, report]) => problemAt(name, peer, report) ?? []);
    return detail === undefined ? [] : { process: name, detail, remedy: null };
  });
}
