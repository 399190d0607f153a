/**
 * Moves the parts that operations repeat into `components`: errors, headers and path parameters. Inlined, they are nine tenths of a
 * description. Query parameters and successful responses stay in place, because generators name types after them.
 */
import type { OperationObject, ParameterObject, ReferenceObject, ResponseObject } from '@nestjs/swagger';

type Section = 'parameters' | 'responses' | 'headers';

export class SharedParts {
  readonly components: Record<Section, Record<string, object>> = { parameters: {}, responses: {}, headers: {} };
  /** By section, name and content. */
  readonly #references = new Map<string, ReferenceObject>();

  /** Returns the operation with references in place of its shared parts. */
  referTo(operation: OperationObject): OperationObject {
    const parameters = (operation.parameters as ParameterObject[]).map((one) =>
      one.in === 'header' || one.in === 'path' ? this.#referenceOf('parameters', one.name, one) : one,
    );
    const responses = Object.entries(operation.responses as Record<string, ResponseObject>).map(([status, inlined]) => {
      const headers = Object.entries(inlined.headers ?? {}).map(([name, one]) => [name, this.#referenceOf('headers', name, one)]);
      const response = { ...inlined, ...(inlined.headers && { headers: Object.fromEntries(headers) }) };
      return [status, /^[45]/.test(status) ? this.#referenceOf('responses', `Error${status}`, response) : response];
    });
    return { ...operation, parameters, responses: Object.fromEntries(responses) };
  }

  #referenceOf(section: Section, wanted: string, part: object): ReferenceObject {
    const key = JSON.stringify([section, wanted, part]);
    const known = this.#references.get(key);
    if (known !== undefined) return known;
    const parts = this.components[section];
    // OpenAPI allows only these characters in the name of a component.
    const stem = wanted.replace(/[^\w.-]/g, '_');
    let name = stem;
    for (let number = 2; name in parts; number++) name = `${stem}-${number}`;
    parts[name] = part;
    const reference = { $ref: `#/components/${section}/${name}` };
    this.#references.set(key, reference);
    return reference;
  }
}
