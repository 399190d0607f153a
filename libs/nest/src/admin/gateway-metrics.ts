/** The metrics of a gateway. `npm run docs` lists them in docs/reference/monitoring.md. */
import type { ZonedCache } from '@app/cache';
import {
  followerMetrics,
  MetricsText,
  problemMetrics,
  processMetrics,
  type ProcessNames,
  type ProcessProblem,
  type Sample,
  tlsMetrics,
} from '@app/metrics';
import type { CircuitStatistics } from '@app/circuit';
import type { LiveSettings } from '@app/settings';
import type { ListStoreState } from '@app/store-client';
import type { TlsState } from '@app/wire';
import type { FollowerLag } from '@app/contracts';
import type { Admission } from '../http/admission.js';
import type { ProtectedServices } from '../services/protected-services.js';
import type { AchievedLevels } from './achieved-levels.js';
import { type MigrationFigures, migrationMetrics } from './migration-metrics.js';
import type { RequestCounters } from './request-counters.js';
import { cacheMetrics } from './cache-metrics.js';
import { serviceMetrics } from './service-metrics.js';

export interface GatewayFigures {
  readonly names: ProcessNames;
  /** Whether `/health/ready` would succeed. */
  readonly isReady: () => boolean;
  readonly counters: Pick<RequestCounters, 'routes' | 'inFlight'>;
  readonly levels: Pick<AchievedLevels, 'byLevel'>;
  readonly admission: Pick<Admission, 'state'>;
  readonly services: Pick<ProtectedServices, 'statistics'>;
  readonly cache?: ZonedCache;
  readonly store: () => Pick<ListStoreState, 'nodes' | 'attempts' | 'circuits'>;
  readonly tls: () => TlsState | null;
  readonly problems?: () => readonly ProcessProblem[];
  readonly settings: Pick<LiveSettings, 'version'>;
  /** Null unless a migration is configured. */
  readonly migration?: MigrationFigures | null;
  readonly followers?: readonly FollowerLag[];
}

export function gatewayMetrics({
  names,
  isReady,
  counters,
  levels,
  admission,
  services,
  cache,
  store,
  tls,
  problems,
  settings,
  migration,
  followers,
}: GatewayFigures): string {
  const text = new MetricsText();
  processMetrics(text, names);
  text.gauge('triptych_ready', 'Whether the gateway can serve requests, as reported by /health/ready.', Number(isReady()));
  text.gauge(
    'triptych_settings_version',
    'Settings version in effect on this gateway. 0 if the settings are unchanged or have not been read yet. A gateway that lags cannot reach the store.',
    settings.version ?? 0,
  );
  requests(text, counters);
  answers(text, levels);
  if (followers?.length) followerMetrics(text, followers);
  refusals(text, admission);
  const { nodes, attempts, circuits } = store();
  const ofServices = services.statistics();
  serviceMetrics(text, ofServices);
  if (cache?.hasNodes) cacheMetrics(text, cache.state());
  text
    .gauge(
      'triptych_store_node_reachable',
      'Whether the gateway can reach the store node.',
      nodes.map(({ node, connection }) => [{ peer: node }, Number(connection === 'up' || connection === 'idle')]),
    )
    .counter(
      'triptych_store_requests_total',
      'Store requests (reads, PREPAREs and COMMITs), excluding retries.',
      attempts.requests,
    )
    .counter('triptych_store_attempts_total', 'Attempts sent to store nodes, including failovers and hedges.', attempts.attempts)
    .counter('triptych_store_failovers_total', 'Attempts sent to another store node after a failure.', attempts.failovers)
    .counter('triptych_store_hedges_total', 'Attempts sent to another store node because the first was slow.', attempts.hedges)
    .counter(
      'triptych_store_uncertain_writes_total',
      'Writes that ended with an unknown outcome. Clients retry them with a retry token.',
      attempts.uncertainWrites,
    );
  circuitMetrics(text, [...ofServices.circuits, ...circuits]);
  tlsMetrics(text, tls());
  if (problems) problemMetrics(text, problems());
  if (migration) migrationMetrics(text, migration);
  return text.toString();
}

function requests(text: MetricsText, { routes, inFlight }: GatewayFigures['counters']): void {
  const byStatus = routes.flatMap(({ method, path, byStatus: statuses }) =>
    [...statuses].map(([status, counted]) => ({ labels: { method, route: path, status: String(status) }, counted })),
  );
  text
    .gauge('triptych_http_requests_in_flight', 'Requests in flight, excluding event streams.', inFlight)
    .counter(
      'triptych_http_requests_total',
      'Completed requests, excluding event streams. The route is empty for unknown paths and for requests rejected before routing.',
      byStatus.map(({ labels, counted }) => [labels, counted.count]),
    )
    .counter(
      'triptych_http_internal_errors_total',
      'Responses with the code INTERNAL, which indicates a bug. See the log for the cause.',
      byStatus.reduce((sum, { labels, counted }) => sum + (labels.status === '500' ? counted.count : 0), 0),
    )
    .counter(
      'triptych_http_requests_abandoned_total',
      'Requests whose client disconnected before the response was complete, excluding event streams.',
      routes.map(({ method, path, abandoned }) => [{ method, route: path }, abandoned]),
    )
    .latencies(
      'triptych_http_request_duration_seconds',
      'Time from the request headers to the last byte of the response, excluding event streams.',
      byStatus.filter(({ counted }) => counted.latencies.count > 0).map(({ labels, counted }) => [labels, counted.latencies]),
    );
}

function answers(text: MetricsText, { byLevel }: GatewayFigures['levels']): void {
  const achieved: Sample[] = [];
  const repaired: Sample[] = [];
  const hedged: Sample[] = [];
  for (const [name, counts] of byLevel) {
    const level = name.toLowerCase();
    for (const fallback of ['no', 'yes'] as const) {
      counts[fallback === 'yes' ? 'fallback' : 'direct'].forEach((count, replicas) => {
        if (count > 0) achieved.push([{ level, replicas: String(replicas), fallback }, count]);
      });
    }
    repaired.push([{ level }, counts.repaired]);
    hedged.push([{ level }, counts.hedged]);
  }
  text
    .counter(
      'triptych_answers_total',
      'List responses by achieved consistency level, number of replicas that replied in time, and use of the fallback level.',
      achieved,
    )
    .counter('triptych_read_repairs_total', 'Responses that required a read repair.', repaired)
    .counter(
      'triptych_read_hedges_total',
      'Responses for which the coordinator queried an extra replica because another one was slow.',
      hedged,
    );
}

function refusals(text: MetricsText, admission: GatewayFigures['admission']): void {
  const { limit, lines, refusedLate, streams } = admission.state();
  const priorities = Object.entries(lines);
  const refused: Sample[] = priorities.flatMap(([priority, line]) => [
    ...Object.entries(line.refused).map(([reason, count]): Sample => [{ priority, reason }, count]),
    [{ priority, reason: 'late' }, refusedLate[priority as keyof typeof refusedLate]],
  ]);
  text
    .gauge('triptych_admission_limit', 'Maximum number of requests that may use the store concurrently.', limit)
    .gauge(
      'triptych_admission_waiting',
      'Requests waiting in the admission queue.',
      priorities.map(([priority, { waiting }]) => [{ priority }, waiting]),
    )
    .counter('triptych_admission_refused_total', 'Requests rejected because of overload.', refused)
    .gauge('triptych_event_streams_open', 'Open event streams.', streams.open)
    .counter('triptych_event_streams_refused_total', 'Event streams rejected because too many were open.', streams.refused);
}

const STATES = ['closed', 'half-open', 'open'] as const;

/** A circuit is named after its dependency (`films`), or its dependency and instance (`store-read/a1`). */
function circuitMetrics(text: MetricsText, circuits: readonly CircuitStatistics[]): void {
  const named = circuits.map(({ circuit, state, totals }) => {
    const [dependency = '', peer] = circuit.split('/');
    return { labels: { dependency, ...(peer !== undefined && { peer }) }, state, totals };
  });
  text
    .gauge(
      'triptych_circuit_state',
      '1 for the current state of the circuit breaker, and 0 for the other states.',
      named.flatMap(({ labels, state }) => STATES.map((one): Sample => [{ ...labels, state: one }, Number(one === state)])),
    )
    .counter(
      'triptych_circuit_calls_total',
      'Calls through the circuit breaker by outcome.',
      named.flatMap(({ labels, totals }) =>
        Object.entries(totals).map(([outcome, count]): Sample => [{ ...labels, outcome }, count]),
      ),
    );
}
