/** The protected clients of a process, and the access checks of their calls. */
import { circuitMakerFor, type CircuitStatistics } from '@app/circuit';
import type { AccessPolicy, RowKey } from '@app/contracts';
import {
  type ClientEnvironment,
  isListDeclaration,
  type RegistryStatistics,
  type ScopedContext,
  ServiceRegistry,
} from '@app/services';
import { requireAccess } from '../access/policy.js';
import { SharedLists } from '../access/shared-lists.js';
import type { Log } from '../tokens.js';

export interface ProtectionPorts extends Omit<ClientEnvironment, 'makeCircuit' | 'requireAccess' | 'accessCheckOf' | 'log'> {
  readonly circuitMachine: CircuitStatistics['machine'];
  readonly accessPolicy: AccessPolicy;
  readonly log: Log;
}

const ALLOWED_ROWS = {};

export class ProtectedServices {
  readonly registry: ServiceRegistry;
  readonly sharedLists: SharedLists;

  constructor(readonly ports: ProtectionPorts) {
    this.sharedLists = new SharedLists(ports);
    this.registry = new ServiceRegistry({
      ...ports,
      makeCircuit: circuitMakerFor(ports.clock, ports.circuitMachine),
      requireAccess: (action, row, context) => this.requireAccess(action, row, context),
      accessCheckOf: (declaration) =>
        isListDeclaration(declaration) && declaration.list.shared === true
          ? this.sharedLists.check.bind(this.sharedLists)
          : undefined,
    });
  }

  /**
   * Consults the access policy, once per row in a request that makes several calls.
   * @throws ACCESS_DENIED
   */
  requireAccess(action: 'read' | 'write', row: RowKey, context: ScopedContext): void {
    const { scope, principal } = context;
    if (scope === undefined || scope.isDirect) return requireAccess(this.ports.accessPolicy, action, row, context);
    const allowed = scope.valueFor(ALLOWED_ROWS, () => new Set<string>());
    const key = `${action} ${row.table}/${row.row} ${principal.kind}/${principal.name}`;
    if (allowed.has(key)) return;
    requireAccess(this.ports.accessPolicy, action, row, context);
    allowed.add(key);
  }

  statistics(): RegistryStatistics {
    return this.registry.statistics();
  }
}
