/**
 * Reads and changes the state of a restore. Every command uses the first store node, by name, that responds. That node therefore
 * serializes the changes of concurrent restores.
 */
import { ADMIN_API, callTo, type RestoreRequest, type RestoreState } from '@app/admin-api';
import type { AdminConnection, ProcessRecord } from '@app/cluster-admin';
import { CommandError } from '@app/terminal';

const READ = callTo(ADMIN_API.restore, { timeoutMs: 5_000 });
const CHANGE_TIMEOUT_MS = 20_000;

export class RestoreControl {
  private constructor(
    private readonly connection: AdminConnection,
    private readonly node: ProcessRecord,
    private readonly members: readonly string[],
    /** The state when this object was created. */
    readonly found: RestoreState | { readonly state: null },
  ) {}

  /**
   * @param members the store nodes that must apply each change that stops the serving of lists
   * @throws CommandError if no store node responds, or one of them does not keep the cluster state
   */
  static async open(connection: AdminConnection, members: readonly string[]): Promise<RestoreControl> {
    const stores = (await connection.status()).processes.filter(({ role }) => role === 'store');
    const unknown = members.find((member) => !stores.some(({ name }) => name === member));
    if (unknown !== undefined)
      throw new CommandError(`${unknown} does not keep the cluster state: set TRIPTYCH_CLUSTER_DIR on every store node`);
    let failure: unknown;
    for (const node of stores.toSorted((a, b) => (a.name < b.name ? -1 : 1))) {
      try {
        return new RestoreControl(connection, node, members, await connection.admin(node, READ));
      } catch (error) {
        failure = error;
      }
    }
    throw new CommandError(`no store node reports the state of the restore: ${(failure as Error | undefined)?.message}`);
  }

  /** @throws CommandError if the change is rejected, or a member may still serve lists although it must not */
  async change(restore: RestoreRequest): Promise<void> {
    const call = callTo(ADMIN_API.changeRestore, { body: restore, timeoutMs: CHANGE_TIMEOUT_MS });
    const { pending } = await this.connection.admin(this.node, call).catch((error: Error) => {
      throw new CommandError(error.message, { cause: error });
    });
    const late = pending.find((name) => this.members.includes(name));
    if (late !== undefined && restore.state !== 'done')
      throw new CommandError(`a restore needs every store node, but ${late} does not respond on its admin port`);
  }
}
