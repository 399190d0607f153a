/** In a local cluster, the supervisor starts the store nodes that join and stops those that leave. */
import type { ProcessRecord } from '../cluster-file.js';
import type { NodeLifecycle } from './change-members.js';
import { beginJoin, deleteProcess, type StepPorts } from './change-steps.js';

export interface StoreProcesses {
  /** Starts a store node that is not a member yet, and resolves when it listens. */
  addStore(zone: string): Promise<ProcessRecord>;
  /** Stops a store node permanently, but keeps its data. */
  removeStore(name: string): Promise<void>;
}

export function localNodes(ports: StepPorts, stores: StoreProcesses): NodeLifecycle {
  const { cluster, output } = ports;
  const discard = async (name: string): Promise<void> => {
    await stores.removeStore(name);
    await deleteProcess(cluster, name).catch((error: Error) =>
      output.warn(`could not delete ${name} from the cluster state: ${error.message}`),
    );
  };
  return {
    async admit(request) {
      const added = await stores.addStore(request.target ?? '');
      const action = request.replaces === undefined ? 'joining' : `replacing ${request.replaces}`;
      output.print(`${added.name} started (pid ${added.pid}) and is ${action}`);
      await beginJoin(ports, added, request).catch(async (error: unknown) => {
        await discard(added.name);
        throw error;
      });
      return added.name;
    },
    async retire(name) {
      await discard(name);
      output.print(`${name} has left and was stopped`);
    },
  };
}
