/**
 * Merges what the decorators of @nestjs/swagger say about a route into the gateway's description of it. An option of `@Operation`
 * or a validating schema takes precedence over a decorator, and a decorator takes precedence over the gateway's defaults.
 */
import type { OperationObject, ParameterObject, ResponseObject } from '@nestjs/swagger';
import type { DocumentedRoute } from './documented-route.js';

export function withDecorators(
  ours: OperationObject,
  theirs: OperationObject | undefined,
  route: DocumentedRoute,
): OperationObject {
  if (theirs === undefined) return ours;
  const { declared = {}, validated, allowsAnonymous } = route;
  const { parameters = [], requestBody, responses, security, operationId, tags, summary, description, ...others } = theirs;
  return {
    ...ours,
    ...others,
    operationId: declared.operationId ?? (operationId || ours.operationId),
    summary: declared.summary ?? (summary || undefined),
    description: declared.description ?? description,
    tags: declared.tag === undefined && tags?.length ? tags : ours.tags,
    parameters: parametersOf(ours.parameters as ParameterObject[], parameters as ParameterObject[], route),
    requestBody: validated.has('body') ? ours.requestBody : (requestBody ?? ours.requestBody),
    responses: responsesOf(ours.responses, responses, route),
    // Only a public route can have its own security scheme.
    security: (allowsAnonymous ? security : undefined) ?? ours.security,
  };
}

const keyOf = ({ in: place, name }: ParameterObject): string => `${place} ${place === 'header' ? name.toLowerCase() : name}`;

function parametersOf(
  ours: ParameterObject[],
  theirs: ParameterObject[],
  { declared, validated }: DocumentedRoute,
): ParameterObject[] {
  // Generated clients take their arguments in this order, so the parameters that a route has always had come first.
  const merged = new Map((declared === undefined ? [...theirs, ...ours] : ours).map((one) => [keyOf(one), one]));
  for (const parameter of theirs) {
    const own = merged.get(keyOf(parameter));
    const isValidated = validated.has(parameter.in) || validated.has(keyOf(parameter));
    const { description = own?.description, example, examples, deprecated } = parameter;
    // A schema for the whole query excludes any other query parameter.
    if (!isValidated) merged.set(keyOf(parameter), { ...own, ...parameter });
    else if (own !== undefined) merged.set(keyOf(parameter), { ...own, description, example, examples, deprecated });
  }
  return [...merged.values()];
}

type Responses = OperationObject['responses'];

function responsesOf(ours: Responses, theirs: Responses, { status, output, events }: DocumentedRoute): Responses {
  const merged = { ...ours } as Record<string, ResponseObject | undefined>;
  const { 400: problem, [status]: success } = merged;
  const hasOutput = output !== undefined || events !== undefined;
  // A route that sets its status itself describes it only with a decorator.
  if (!hasOutput && !(status in theirs) && Object.keys(theirs).some((key) => /^[23]/.test(key))) delete merged[status];
  for (const [key, response] of Object.entries(theirs as Record<string, ResponseObject>)) {
    const own = merged[key] ?? (/^[45]/.test(key) ? { ...problem, description: 'Error.' } : { ...success!, content: undefined });
    const content = key === String(status) && hasOutput ? own.content : { ...own.content, ...response.content };
    merged[key] = {
      ...response,
      description: response.description || own.description,
      content: Object.keys(content ?? {}).length === 0 ? undefined : content,
      headers: { ...own.headers, ...response.headers },
    };
  }
  return merged;
}
