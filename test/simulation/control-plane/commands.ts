/** The `triptych` commands on the operator's machine. Below the parsing of arguments, they are the product's. */
import type { NamedProcess } from '@app/admin-api';
import {
  type ClusterConnection,
  type MemberCommand,
  stopVerdict,
  surveyCluster,
  survivalVerdict,
  type Verdict,
  waitForVerdict,
  pendingOf,
} from '@app/cluster-admin';
import { type AgentPorts, processesIn, readJoinToken, redeemInvitation } from '@app/cluster-agent';
import { CommandError, plainOutput, UsageError } from '@app/terminal';
import { changeHosts } from '../../../libs/cluster/cluster-admin/membership/host-nodes.js';
import { productionConnection } from '../../../libs/cluster/cluster-admin/production-connection.js';
import { EntryPoint } from '../../../libs/cluster/cluster-admin/remote/entry-point.js';
import { remoteAccess } from '../../../libs/cluster/cluster-admin/remote/remote-access.js';
import type { Deployment } from './deployment.js';
import { DIRECTORIES, type Host } from './host.js';
import { MemoryFiles } from './memory-files.js';
import type { World } from './world.js';

const HOUR_MS = 3_600_000;
const QUIET = plainOutput(() => {});

/** Each method repeats its command until the command succeeds, as the manual advises. */
export class Commands {
  /** The command that is running, and the last reason why it has not succeeded. */
  current = { line: '', sinceMs: 0, reason: '' };
  readonly #ports: AgentPorts;
  /** What the operator's context remembers. */
  #known: readonly NamedProcess[];

  constructor(
    private readonly world: World,
    private readonly deployment: Deployment,
  ) {
    this.#ports = deployment.network.portsOf('laptop', world.clock, new MemoryFiles());
    this.#known = processesIn(deployment.initial);
  }

  okToStop(targets: readonly string[]): Promise<Verdict> {
    return this.#waitFor(`ok-to-stop ${targets.join(' ')}`, async (cluster) => ({
      verdict: stopVerdict(await surveyCluster(cluster), targets),
    }));
  }

  status(): Promise<Verdict> {
    return this.#waitFor('status', async (cluster) => {
      const survey = await surveyCluster(cluster);
      return { verdict: survivalVerdict(survey), pending: pendingOf(survey) };
    });
  }

  /** @param onToken receives each join token that the command prints */
  members(command: MemberCommand, onToken: (token: string) => void = () => {}): Promise<void> {
    const output = plainOutput((line) => {
      const token = /triptych join (\S+)/.exec(line)?.[1];
      if (token === undefined) this.world.note(`> ${(this.current.reason = line)}`);
      else onToken(token);
    });
    return this.#run(`members ${JSON.stringify(command)}`, (cluster) => changeHosts(cluster, command, output, this.world.clock));
  }

  async invite(): Promise<string> {
    return (await this.#run('invite', (cluster) => cluster.invite({ for: 'host' }, QUIET))).token;
  }

  /** Runs on the new host. */
  async join(token: string, { machine, zone, files }: Host): Promise<void> {
    const ports = this.deployment.network.portsOf(machine, this.world.clock, files);
    await this.#repeat(() => redeemInvitation(readJoinToken(token), { zone, directories: DIRECTORIES }, ports));
  }

  #waitFor(
    line: string,
    check: (cluster: ClusterConnection) => Promise<{ verdict: Verdict; pending?: string | undefined }>,
  ): Promise<Verdict> {
    return this.#run(`${line} --wait 1h`, async (cluster) => {
      const noted = async () => {
        const result = await check(cluster);
        const reason = [result.verdict.summary, ...result.verdict.findings.map(({ detail }) => detail)].join('; ');
        if (reason !== this.current.reason) this.world.note(`> ${(this.current.reason = reason)}`);
        return result;
      };
      const { verdict, pending } = await waitForVerdict(noted, HOUR_MS, QUIET, this.world.clock);
      if (!verdict.ok || pending !== undefined)
        this.world.violate('change-never-ends', `triptych ${line} timed out: ${pending ?? verdict.summary}`);
      return verdict;
    });
  }

  #run<T>(line: string, command: (cluster: ClusterConnection) => Promise<T>): Promise<T> {
    this.current = { line, sinceMs: this.world.nowMs, reason: '' };
    this.world.note(`$ triptych ${line}`);
    return this.#repeat(() => command(this.#connect()));
  }

  async #repeat<T>(command: () => Promise<T>): Promise<T> {
    for (;;) {
      try {
        return await command();
      } catch (error) {
        if (!(error instanceof CommandError) || error instanceof UsageError) throw error;
        this.world.note(`> error: ${(this.current.reason = error.message)}`);
        await this.world.sleep(3_000);
      }
    }
  }

  #connect(): ClusterConnection {
    const stores = () => this.#known.flatMap(({ role, key, address }) => (role === 'store' && address ? { key, address } : []));
    const known = {
      credential: this.deployment.operatorCredential,
      nodes: () => ({
        addresses: stores().map(({ address }) => ({ host: address.host, port: address.adminPort })),
        keys: stores().map(({ key }) => key),
      }),
      learn: ({ processes }: { processes: readonly NamedProcess[] }) => void (this.#known = processes),
    };
    return productionConnection({ kind: 'context', name: 'ann' }, remoteAccess(new EntryPoint(known, this.#ports), null), {});
  }
}
