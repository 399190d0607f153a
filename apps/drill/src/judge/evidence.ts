/** The input of the verdict, as plain data. Times are in ms on the machine's monotonic clock. */
import type { Absence, Operation, WatermarkSample } from '@app/history';
import type { Stop } from '../alarms.js';
import type { FaultSpan } from '../faults/fault-injector.js';
import type { ContentChecks } from '../load/finding.js';
import type { ListsByGateway, RunRecord } from '../load/generator-calls.js';
import type { LoadPlan } from '../load/load-plan.js';
import type { DrillScript } from '../script/drill-script.js';
import type { ListCopies } from '../target/list-copies.js';
import type { Volumes } from '../target/volumes.js';

export interface Evidence {
  readonly script: DrillScript;
  readonly plan: LoadPlan;
  readonly zones: readonly string[];
  /** Store nodes that hold this drill's lists. Empty if the nodes are unknown. */
  readonly nodes: readonly string[];
  readonly run: RunRecord;
  readonly history: readonly Operation[];
  readonly checks?: ContentChecks;
  /** For each failed removal of test users, what is left and how to remove it. */
  readonly leftBehind?: readonly string[];
  readonly spans: readonly FaultSpan[];
  /** Why the load and the faults ended early. */
  readonly stopReason?: string;
  readonly stopCause?: Stop['cause'];
  /** Why the copies of the store nodes could not be read. */
  readonly notCompared?: string;
  /** The watermarks that the regions reported, in order of time. Present if the drill spans regions. */
  readonly watermarks?: readonly WatermarkSample[];
  readonly absences: readonly Absence[];
  /** Every list, read at QUORUM through every gateway after recovery; null where a read failed. */
  readonly readBack: readonly ListsByGateway[];
  /** Every list, read at ONE after the replicas had time to converge. */
  readonly lists: readonly ListsByGateway[];
  /** Each node's copies of the most active lists, before and after the run. Empty if the nodes are unknown. */
  readonly copiesBefore: readonly ListCopies[];
  readonly copies: readonly ListCopies[];
  /** Time until all copies were equal. Null if they never converged. */
  readonly convergedAfterMs: number | null;
  /** Whether the load balancer repeated a write whose response was lost. Null if unknown, and absent without a load balancer. */
  readonly repeatsWrites?: boolean | null;
  readonly notUndone: readonly string[];
  /** The store nodes and zones that were still down after the undo, and were left out of the last reads. */
  readonly leftOut?: { readonly nodes: readonly string[]; readonly zones: readonly string[] };
  readonly lapsed: readonly string[];
  readonly volumes: Volumes | null;
  /** Peak throughput in requests per second. Null if it was not measured. */
  readonly peakPerS: number | null;
}
