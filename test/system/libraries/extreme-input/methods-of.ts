/** Lists an object's own methods and those of its class, so that a test can require a sample for each. */
export function methodsOf(object: any): string[] {
  const inherited = object.constructor === Object ? [] : Object.getOwnPropertyNames(Object.getPrototypeOf(object));
  return [...Object.keys(object), ...inherited].filter((name) => name !== 'constructor' && typeof object[name] === 'function');
}
