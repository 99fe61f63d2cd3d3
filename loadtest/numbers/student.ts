/**
 * @module
 * Student's t distribution for whole degrees of freedom (M. Abramowitz and I. Stegun, 26.7.3 and 26.7.4).
 */

/** The probability that chance alone gives a value as far from 0 as `t`, in either direction. */
export function chanceOf(t: number, degrees: number): number {
  const angle = Math.atan(Math.abs(t) / Math.sqrt(degrees));
  const cosSquared = Math.cos(angle) ** 2;
  const isOdd = degrees % 2 === 1;
  let term = isOdd ? Math.cos(angle) : 1;
  let sum = degrees === 1 ? 0 : term;
  for (let place = isOdd ? 3 : 2; place < degrees; place += 2) {
    term *= cosSquared * ((place - 1) / place);
    sum += term;
  }
  const inside = isOdd ? (2 / Math.PI) * (angle + Math.sin(angle) * sum) : Math.sin(angle) * sum;
  return Math.min(1, Math.max(0, 1 - inside));
}

/** The distance from 0 that chance alone exceeds with this probability. */
export function distanceFor(chance: number, degrees: number): number {
  let low = 0;
  let high = 1;
  while (chanceOf(high, degrees) > chance) high *= 2;
  for (let step = 0; step < 50; step += 1) {
    const middle = (low + high) / 2;
    if (chanceOf(middle, degrees) > chance) low = middle;
    else high = middle;
  }
  return high;
}
