/**
 * Returns why a process needs `--new-zone` to join `zone`, or null. A misspelled zone would count as a further one, so two replicas
 * of a list could share a real zone.
 * @param storeZones the zone of each store node of the cluster
 * @param setting what precedes the zone's name where the user sets it, such as `--zone `
 */
export function unknownZoneReason(storeZones: readonly string[], zone: string, setting: string): string | null {
  const zones = [...new Set(storeZones)].sort();
  if (zones.includes(zone) || zones.length < 3) return null;
  const stemOf = (name: string): string => name.toLowerCase().replace(/^zone[-_]?/, '');
  const meant = zones.find((one) => stemOf(one) === stemOf(zone));
  const remedy = meant === undefined ? 'Choose one of these' : `Did you mean ${setting}${meant}? Use that`;
  return `the cluster has no zone ${zone}, only ${zones.join(', ')}. ${remedy}, or add --new-zone`;
}
