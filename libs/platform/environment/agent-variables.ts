/** The variables that let operators run a cluster from any machine (libs/cluster/cluster-agent). */
import path from 'node:path';
import type { z } from 'zod';
import type { Environment } from './read-environment.js';
import type { TlsVariables } from './tls-variables.js';
import { addresses, file, host } from './values.js';

export const agentVariables = {
  TRIPTYCH_CLUSTER_DIR: file.optional(),
  TRIPTYCH_ADMIN_SEEDS: addresses.optional(),
  TRIPTYCH_ADVERTISE: host.optional(),
};
type AgentVariables = z.infer<z.ZodObject<typeof agentVariables>>;

export const needsClusterDirectory = (read: AgentVariables, context: z.RefinementCtx): void => {
  if (read.TRIPTYCH_ADMIN_SEEDS === undefined || read.TRIPTYCH_CLUSTER_DIR !== undefined) return;
  context.addIssue({
    code: 'custom',
    path: ['TRIPTYCH_CLUSTER_DIR'],
    message: 'a directory, because TRIPTYCH_ADMIN_SEEDS is set',
  });
};

/** Gives TRIPTYCH_SECRET_FILE a default if there is a cluster directory. The file is not read once the cluster state has secrets. */
export function withSecretFile(environment: Environment): Environment {
  const { TRIPTYCH_CLUSTER_DIR: directory, TRIPTYCH_SECRET_FILE: own } = environment;
  return own || !directory ? environment : { ...environment, TRIPTYCH_SECRET_FILE: path.join(directory, 'cluster.secret') };
}

export const agentOf = (read: AgentVariables & TlsVariables) =>
  read.TRIPTYCH_CLUSTER_DIR === undefined
    ? {}
    : {
        agent: {
          directory: read.TRIPTYCH_CLUSTER_DIR,
          seeds: read.TRIPTYCH_ADMIN_SEEDS ?? [],
          advertise: read.TRIPTYCH_ADVERTISE,
          managesCertificates: read.TRIPTYCH_TLS !== 'off' && read.TRIPTYCH_TLS_DIR === undefined,
        },
      };
