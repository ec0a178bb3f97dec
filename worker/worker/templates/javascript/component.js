// The compiler starts here, because it sees only the directory of its first file. Your code goes in main.js.
export { process } from "./sdk/entry.js";
