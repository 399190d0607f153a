/** Admin calls for the credentials of applications. The rights of a credential never change, so no certificate can outlive them. */
import { z } from 'zod';
import {
  ADMIN_API,
  type AdminRoute,
  adminRoute,
  callTo,
  type CreatedCredential,
  type DescribedCredential,
  newSecret,
  secretOf,
} from '@app/admin-api';
import { LIST_NAME_PATTERN, TriptychError } from '@app/contracts';
import type { Address } from '@app/environment';
import { textOfCredential, verifierOf } from '../applications/credential.js';
import { neighborsOf } from '../neighbors.js';
import { credentialsIn, storesIn } from '../principals.js';
import { acceptedSecrets } from '../process-keys.js';
import { change, type CredentialEntry, type StateChanges } from '../state-keys.js';
import type { StoreAgent } from '../store-agent.js';
import { tokenSecretsOf } from './rotation-routes.js';

const NAME_EXPECTED = '1 to 40 characters of a-z 0-9 -, starting with a letter';
/** Credentials are part of the cluster state, which every node holds. */
const LISTS_MAX = 100;
const Lists = z
  .array(z.string().regex(LIST_NAME_PATTERN, { error: NAME_EXPECTED }))
  .max(LISTS_MAX, {
    error: `a credential can name at most ${LISTS_MAX} lists to read and ${LISTS_MAX} to write; divide the lists among several applications`,
  });
const Request = z.strictObject({
  read: Lists.optional(),
  write: Lists.optional(),
  privacy: z.boolean().optional(),
  keepSessions: z.boolean().optional(),
});

/** Leaves out the keys. */
export const describeCredential = ({
  id,
  application,
  read,
  write,
  privacy,
  createdAt,
  isMultiZone,
}: DescribedCredential): DescribedCredential => ({ id, application, read, write, privacy, createdAt, isMultiZone });

/** Returns the applications that have received a token secret that is still accepted. A revocation does not make them forget it. */
export function secretHoldersOf(agent: StoreAgent): string[] {
  const isAccepted = (kept: string): boolean => {
    try {
      return acceptedSecrets(agent, agent.tokenSecrets().map(secretOf)).some(({ id }) => id === kept);
    } catch {
      // The secret file is unreadable, which must not break `status`.
      return true;
    }
  };
  const holders = [
    ...credentialsIn(agent.state).map(({ application: name, keptSecrets }) => ({ name, keptSecrets })),
    ...agent.state.list('removed').map(([, entry]) => entry),
  ];
  return [...new Set(holders.flatMap(({ name, keptSecrets }) => (keptSecrets?.some(isAccepted) ? name : [])))];
}

export function applicationRoutes(agent: StoreAgent): AdminRoute[] {
  const credentialsOf = (name: string) => credentialsIn(agent.state).filter(({ application }) => application === name);
  return [
    adminRoute(ADMIN_API.createCredential, {
      description:
        'Creates a credential for an application. The body is `{"read": ["favorites"], "write": ["wishes"]}`, and optionally has ' +
        '`privacy` and `keepSessions`, as in `triptych invite`. Without lists, the rights of the newest credential are copied. ' +
        'Returns the `credential`, its `id` and its rights, and the ids of the `earlier` credentials.',
      body: Request,
      async handle(request, { name: application }, caller): Promise<CreatedCredential> {
        if (!LIST_NAME_PATTERN.test(application)) throw invalid(`the name of an application must be ${NAME_EXPECTED}`);
        if (agent.options.tls !== 'required' || !agent.options.managesCertificates)
          throw new TriptychError(
            'REQUEST_CONFLICT',
            'store nodes enforce rights only with TRIPTYCH_TLS=required, and with certificates that the cluster manages',
          );
        await agent.refresh();
        const earlier = credentialsOf(application);
        const newest = earlier.at(-1);
        const rights = request.read === undefined && request.write === undefined ? newest : request;
        if (rights === undefined) throw invalid(`${application} has no credential yet: name the lists that it may read or write`);
        if (newest === undefined) await requireBuiltInEngine(agent);
        const secrets = acceptedSecrets(agent, tokenSecretsOf(agent).map(secretOf));
        const [id, secret] = [Buffer.from(agent.random.bytes(8)).toString('hex'), newSecret()];
        const write = [...new Set(rights.write)].sort();
        const entry: CredentialEntry = {
          ...{ application, write, ...verifierOf(secret), ticketSecret: newSecret(), createdBy: caller.name },
          read: [...new Set(rights.read)].filter((list) => !write.includes(list)).sort(),
          privacy: request.privacy ?? rights.privacy ?? false,
          // Replicas with the old and the new credential must accept each other's tokens.
          keptSecrets: newest?.keptSecrets ?? (request.keepSessions ? secrets.map((kept) => kept.id) : []),
          // The order of credentials must not depend on which node's clock is ahead.
          createdAt: new Date(Math.max(agent.clock.wallMs(), newest ? Date.parse(newest.createdAt) + 1 : 0)).toISOString(),
        };
        if (request.keepSessions && entry.keptSecrets.length === 0)
          throw invalid(`${application} already has token secrets of its own: revoke its credentials first`);
        await agent.write(change(`credential/${id}`, entry));
        const credential = textOfCredential({ addresses: seedsOf(agent), id, secret });
        return {
          ...describeCredential({ id, ...entry }),
          credential,
          earlier: earlier.map((one) => one.id),
          holdsSecrets: secretHoldersOf(agent).includes(application),
        };
      },
    }),
    adminRoute(ADMIN_API.revokeCredential, {
      description:
        'Revokes a credential of an application, or all of them if the id is `all`, and disconnects their replicas. Returns ' +
        '`{"revoked": [...]}` with the ids.',
      async handle(_, { name, id: wanted }) {
        // A node that is cut off still revokes what it knows, and its write then reports that it has no majority.
        await agent.refresh().catch(() => {});
        const revoked = credentialsOf(name).filter(({ id }) => wanted === 'all' || wanted === id);
        if (revoked.length === 0)
          throw new TriptychError('ITEM_NOT_FOUND', `${JSON.stringify(name)} has no such credential: triptych status lists them`);
        const changes = revoked.flatMap(({ id, keptSecrets }) => [
          change(`removed/${id}`, { name, role: 'application', keptSecrets }),
          change(`credential/${id}`, null),
        ]);
        await agent.write(Object.assign({}, ...changes) as StateChanges);
        return { revoked: revoked.map(({ id }) => id) };
      },
    }),
  ];
}

const invalid = (message: string): TriptychError => new TriptychError('REQUEST_INVALID', message);

/** A replica writes only to the built-in engine, so a migration would lose its writes. Only the gateways know of a migration. */
async function requireBuiltInEngine(agent: StoreAgent): Promise<void> {
  const gateways = agent.processes().filter(({ role, workerOf }) => role === 'gateway' && !workerOf);
  const call = callTo(ADMIN_API.gatewayState, { timeoutMs: 2_000 });
  const reports = await Promise.all(gateways.map(({ name }) => agent.call(name, call).catch(() => null)));
  const gateway = gateways.find((_, at) => reports[at]?.usesCassandra);
  if (gateway !== undefined)
    throw new TriptychError(
      'REQUEST_CONFLICT',
      `${gateway.name} uses Cassandra, but replicas cannot: finish the migration first`,
    );
}

/** Returns the admin ports of a few hosts in different zones. */
function seedsOf({ state }: StoreAgent): Address[] {
  const hosts = storesIn(state).filter(({ workerOf }) => workerOf === undefined);
  return neighborsOf('', hosts).map(({ address }) => ({ host: address.host, port: address.adminPort }));
}
