/** @module The report of the latest lab run on this machine, or the example. */
import { linkTo } from "../app/hash-route.ts";
import { faultsUrl } from "./faults.ts";

export function LabReport({ endsTour }: { readonly endsTour: boolean }) {
  const url = faultsUrl();
  return (
    <>
      <h1>Lab report</h1>
      {endsTour && (
        <p class="lead">
          <b>That was the tour.</b> This report compares the ten patterns under load, to help you
          choose. You can also <a href={linkTo()}>go back to the patterns</a>.
        </p>
      )}
      {url !== undefined && (
        <iframe class="report" title="Lab report" referrerpolicy="origin" src={`${url}/report`} />
      )}
    </>
  );
}
