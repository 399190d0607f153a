import path from 'node:path';
import type { PlannedProcess } from '@app/cluster-admin';
import type { Environment } from '@app/environment';
import type { ClusterTls } from '../access/cluster-tls.js';
import { cassandraEnvironmentFor, migrationEnvironmentFor } from '../cassandra/local-cassandra.js';
import type { ClusterOptions } from '../cluster-options.js';
import type { DataDirectory } from '../data/data-directory.js';
import type { KeptBuilds } from '../restarts/kept-builds.js';
import type { Launch } from '../supervisor/supervised-process.js';
import type { Supervisor } from '../supervisor/supervisor.js';
import { environmentOf } from './child-environment.js';
import type { ClusterPlan } from './cluster-plan.js';
import { memcachedArguments } from './local-cache.js';

interface LauncherParts {
  readonly directory: DataDirectory;
  readonly supervisor: Supervisor;
  readonly builds: KeptBuilds | null;
  readonly tls: ClusterTls;
  readonly inherited: Environment;
}

/** Decides the program, variables and log file of each process. `variablesOf` omits the variables for TLS and migration. */
export function launcherOf({ directory, supervisor, builds, tls, inherited }: LauncherParts, options: ClusterOptions) {
  const { entries, application, cassandra, migration } = options;
  const variablesOf = (child: PlannedProcess, plan: ClusterPlan): Environment => ({
    ...environmentOf(child, plan, directory, inherited),
    ...(cassandra && cassandraEnvironmentFor(child, plan, inherited, cassandra)),
  });
  const launchOf = (child: PlannedProcess, plan: ClusterPlan): Launch => {
    const logFile = path.join(directory.path, child.name, 'log');
    if (child.role === 'cache')
      return {
        entry: 'memcached',
        args: memcachedArguments(child),
        environment: variablesOf(child, plan),
        isSilent: true,
        logFile,
      };
    // A new store node runs the same release as the rest of its zone.
    const release = supervisor.children.find((other) => other.plan.zone === child.zone)?.launch.release;
    const migrating = migration && migrationEnvironmentFor(child, plan, migration);
    return {
      ...(builds?.programOf(child.role, release) ?? { entry: entries[child.role] }),
      ...(child.role === 'gateway' && { application }),
      environment: { ...variablesOf(child, plan), ...tls.environmentFor(child), ...migrating },
      isSilent: child.role === 'cassandra',
      logFile,
    };
  };
  return { variablesOf, launchOf };
}
