import type { ClusterAgent } from './cluster-agent.js';

/**
 * Ends the process once it has been removed from the cluster or found to be a copy. It does not drain, because it must not or cannot
 * serve. Exit code 2 tells a supervisor that a restart does not help.
 */
export function exitWhenExpelled(agent: ClusterAgent | null, log: { fatal(fields: object, message: string): void }): void {
  agent?.expelled$.subscribe((reason) => {
    log.fatal({ reason }, 'this process cannot serve requests');
    process.stderr.write(`triptych: ${reason}\n`);
    process.exit(2);
  });
}
