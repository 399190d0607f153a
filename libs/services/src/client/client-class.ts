import { assert } from '@app/contracts';
import type { Client, ServiceDeclaration } from '../declaration/service-declaration.js';

/** A class that is both the type and the injection token of a protected client. */
export interface ClientClass<D extends ServiceDeclaration<unknown> = ServiceDeclaration<unknown>, Instance = Client<D>> {
  readonly declaration: D;
  new (client: Client<D>): Instance;
}

/** Returns the base class of a client: `export class RecommendationsService extends clientOf(recommendations) {}`. */
export function clientOf<D extends ServiceDeclaration<unknown>>(declaration: D): ClientClass<D> {
  return class {
    static readonly declaration = declaration;

    constructor(client: object | undefined) {
      assert(
        client !== undefined,
        `${new.target.name} cannot be listed in providers; register it with ServicesModule.forFeature`,
      );
      Object.assign(this, client);
    }
  } as unknown as ClientClass<D>;
}
