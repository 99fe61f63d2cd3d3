/** @module The report of the latest lab run on this machine, or the example. */
import { faultsUrl } from "./faults.ts";

export function LabReport() {
  const url = faultsUrl();
  return (
    <>
      <h1>Lab report</h1>
      {url !== undefined && (
        <iframe class="report" title="Lab report" referrerpolicy="origin" src={`${url}/report`} />
      )}
    </>
  );
}
