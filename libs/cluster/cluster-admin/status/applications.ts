/**
 * Groups the gateways by the team's program that they run. The gateways of one application cannot serve the routes of another, so
 * the verdicts judge each application separately.
 */
import type { ProcessRecord } from '../cluster-file.js';
import type { Survey } from './survey.js';

export interface Application {
  readonly name: string;
  /** Includes the processes that are down, until they are removed from the cluster. */
  readonly processes: readonly string[];
  /**
   * The zone of an application that has processes in no other zone, or null. Such an application was not deployed to survive a
   * loss, so it qualifies a verdict but never makes it negative. Otherwise it would block every rolling restart.
   */
  readonly onlyZone: string | null;
  /**
   * Whether all processes are replicas whose admin ports do not respond, as behind a firewall. They have reported recently, so they
   * count as ready, and qualify the verdicts.
   */
  readonly isUnchecked: boolean;
}

/** Replicas expire, so only the credentials show that these applications were deployed to survive a loss. */
export const multiZoneApplicationsOf = ({ record }: Survey): Set<string> =>
  new Set(record.credentials?.flatMap(({ application, isMultiZone }) => (isMultiZone ? application : [])));

/** Returns the applications, sorted by name. The built-in gateways are not among them. */
export function applicationsOf(survey: Survey): Application[] {
  const groups = Map.groupBy(survey.record.processes, (process) => applicationNameOf(survey, process));
  const multiZone = multiZoneApplicationsOf(survey);
  return [...groups]
    .flatMap(([name, processes]) => {
      if (name === null) return [];
      const { zone } = processes[0]!;
      const onlyZone = !multiZone.has(name) && processes.every((process) => process.zone === zone) ? zone : null;
      const isUnchecked = processes.every((process) => process.replicaOf !== undefined && !survey.gateways.has(process.name));
      return { name, processes: processes.map((process) => process.name), onlyZone, isUnchecked };
    })
    .sort((a, b) => a.name.localeCompare(b.name));
}

/** Returns the gateways that serve the whole REST API. An existing application or one with limited rights does not. */
export const apiGatewaysOf = ({ record, gateways }: Survey): string[] =>
  record.processes.flatMap(({ name, role, isEmbedded, replicaOf }) =>
    role === 'gateway' && replicaOf === undefined && !(gateways.get(name)?.isEmbedded ?? isEmbedded) ? name : [],
  );

/** The cluster state remembers the application of a process that does not respond. */
function applicationNameOf({ gateways }: Survey, process: ProcessRecord): string | null {
  if (process.replicaOf !== undefined) return process.replicaOf;
  const { application, isEmbedded } = gateways.get(process.name) ?? process;
  // Two versions run side by side during a rollout. A scoped name starts with an @ too.
  return application?.replace(/(?<=.)@.*/, '') ?? (isEmbedded ? 'the unnamed application' : null);
}
