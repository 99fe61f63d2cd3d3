const KIB = 1_024;
const MIB = 1_024 * KIB;

export function sizeText(bytes: number): string {
  if (bytes < MIB / 10) return `${Math.ceil(bytes / KIB)} KB`;
  const mb = bytes / MIB;
  return `${mb < 10 ? mb.toFixed(1) : Math.round(mb)} MB`;
}
