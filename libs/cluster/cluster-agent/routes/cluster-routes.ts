/** Admin calls that make any store node an entry point to the whole cluster. */
import { z } from 'zod';
import { ADMIN_API, type AdminRoute, adminRoute, type ClusterDescription, FORWARDING_PATTERN } from '@app/admin-api';
import { authorityNameOf } from '@app/certificates';
import { TriptychError } from '@app/contracts';
import { credentialsIn, removalOf } from '../principals.js';
import type { StateChanges } from '../state-keys.js';
import type { StoreAgent } from '../store-agent.js';
import { describeCredential, secretHoldersOf } from './application-routes.js';

/** Names the original caller of a forwarded call. Processes accept this header only from store nodes. */
export const FORWARDED_FOR = 'triptych-caller';
const FORWARD_TIMEOUT_MS = 30_000;

export function clusterRoutes(agent: StoreAgent): AdminRoute[] {
  const { state, options } = agent;
  const forwarding = (method: AdminRoute['method']): AdminRoute => ({
    method,
    path: FORWARDING_PATTERN,
    description: `Forwards \`${method} /admin/{path}\` to the named gateway or store node, with the role of the caller.`,
    handle(body, { name = '', '*': rest = '' }, caller) {
      // Only the first node audits a forwarded call, and its audit entry would not show what a nested call did.
      if (caller.isForwarded) throw new TriptychError('REQUEST_INVALID', 'a call can be forwarded only once');
      const path = rest.split('/').map(encodeURIComponent).join('/');
      const call = { method, path, timeoutMs: FORWARD_TIMEOUT_MS, ...(body !== undefined && { body: body as object }) };
      return agent.call(name, call, { [FORWARDED_FOR]: JSON.stringify({ name: caller.name, role: caller.role }) });
    },
  });
  return [
    adminRoute(ADMIN_API.cluster, {
      description:
        'Returns the `clusterId`, the `caller` and the `processes`. Each process has a `name`, `role`, `zone`, `key` and ' +
        '`address`. The address is null until the process first starts. The `credentials` and `replicas` are those of applications.',
      handle(_body, _parameters, { name, role }): ClusterDescription {
        const { clusterId, replicationFactor, tls, managesCertificates } = options;
        const processes = agent.processes();
        return {
          clusterId,
          node: options.name,
          isCutOff: agent.isCutOff,
          isWaitingForZones: state.get('variables') !== undefined && state.get('bootstrap') === undefined,
          authorities: (state.get('authorities') ?? []).map(authorityNameOf),
          caller: { name, role },
          replicationFactor,
          tls,
          managesCertificates,
          processes,
          credentials: credentialsIn(state).map(describeCredential),
          replicas: agent.replicas.all(),
          secretHolders: secretHoldersOf(agent),
        };
      },
    }),
    ...(['GET', 'POST', 'PUT', 'DELETE'] as const).map(forwarding),
    adminRoute(ADMIN_API.removeProcess, {
      description:
        "Revokes a process's key and certificate, and those of its workers, and deletes their entries. This does not change the membership, so remove a " +
        'store node from the members first. Returns `{}`.',
      async handle(_, { name }) {
        const process = state.get(`process/${name}`);
        if (process === undefined)
          throw new TriptychError('ITEM_NOT_FOUND', `the cluster has no process ${JSON.stringify(name)}`);
        const workers = agent.processes().filter(({ workerOf }) => workerOf === name);
        await agent.write(Object.assign({}, ...[{ name, ...process }, ...workers].map(removalOf)) as StateChanges);
        return {};
      },
    }),
  ];
}

/** The admin port audits every call that may change something, so the handler has nothing to do. */
export const auditNoteRoute = (): AdminRoute =>
  adminRoute(ADMIN_API.addAuditNote, {
    description:
      'Adds an entry to the audit log for a command that reads or changes lists directly. The body has the `action`, and ' +
      'optionally a `user` or a `count`. Returns `{}`.',
    body: z.strictObject({ action: z.string().min(1).max(100), user: z.string().max(128).optional(), count: z.int().optional() }),
    handle: () => ({}),
  });

export function auditRoute(agent: StoreAgent): AdminRoute {
  return adminRoute(ADMIN_API.audit, {
    description:
      'Returns `{"entries": [...]}` with the last 1,000 changes in the whole cluster, and the last 100 enrollments of each application, ' +
      'oldest first. Each entry has the time ' +
      '(`at`), the caller (`by`), the receiving process (`via`), the `call`, its `body` and its `outcome`.',
    handle() {
      const entries = [...agent.state.list('audit'), ...agent.state.list('enrollment')].map(([, entry]) => entry);
      return { entries: entries.sort((a, b) => a.at.localeCompare(b.at)) };
    },
  });
}
