/** @module Variables that make a Node process report Windows as its platform. Nothing else about it changes. */
export const AS_WINDOWS = {
  NODE_OPTIONS:
    "--import=data:text/javascript,Object.defineProperty(process,'platform',{value:'win32'})",
};
