import { assert } from '@app/contracts';
import type { Client, ServiceDeclaration } from '../declaration/service-declaration.js';
import { isListDeclaration } from '../lists/list-declaration.js';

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
      // Lists have had `all` only since 0.5.0, so a subclass may have a method of its own with that name.
      if ('all' in new.target.prototype && isListDeclaration(declaration)) Reflect.deleteProperty(this, 'all');
    }
  } as unknown as ClientClass<D>;
}
