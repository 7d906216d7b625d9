// How the module reaches a cluster. The program `cluster` finds its address and token; the requests
// are those of docs/reference/rest-api.md.

/// The error codes that the module itself reports or checks.
static class Win32Error
{
    public const int ERROR_ACCESS_DENIED = 5,
        ERROR_NOT_SUPPORTED = 50,
        ERROR_INVALID_PARAMETER = 87,
        ERROR_ALREADY_EXISTS = 183,
        ERROR_NOT_FOUND = 1168,
        ERROR_TIMEOUT = 1460,
        RPC_S_SERVER_UNAVAILABLE = 1722,
        ERROR_HOST_NODE_NOT_AVAILABLE = 5005,
        ERROR_RESMON_ONLINE_FAILED = 5018,
        ERROR_INVALID_STATE = 5023,
        ERROR_SHARING_PAUSED = 70,
        EPT_S_NOT_REGISTERED = 1753,
        ERROR_CLUSTER_NODE_DOWN = 5050,
        ERROR_CLUSTER_NODE_NOT_READY = 5072,
        ERROR_CLUSTER_NO_QUORUM = 5925;
}

/// A refusal, with its Win32 code. As on Windows, the inner exception has the code too.
public sealed class ClusterCmdletException(int code, string message, bool isNotFound = false)
    : Exception(message, new System.ComponentModel.Win32Exception(code, message))
{
    public int ErrorCode => code;
    internal bool IsNotFound => isNotFound;

    /// Repeats a request that is refused until the lost nodes are fenced. Scripts for disaster
    /// recovery send such requests right after they have forced quorum.
    internal static T WhenFenced<T>(Func<T> request)
    {
        var deadline = DateTime.UtcNow.AddMinutes(2);
        while (true)
        {
            try
            {
                return request();
            }
            catch (ClusterCmdletException error)
                when (error.ErrorCode == ERROR_CLUSTER_NODE_NOT_READY && DateTime.UtcNow < deadline)
            {
                System.Threading.Thread.Sleep(500);
            }
        }
    }

    /// The result, or the default if it is refused.
    internal static T OrDefault<T>(Func<T> request)
    {
        try
        {
            return request();
        }
        catch (ClusterCmdletException)
        {
            return default;
        }
    }
}

/// The `cluster` program, for what the REST API does not offer: discovery, validation, and starting
/// processes.
public static class ClusterProgram
{
    public static string FileName { get; set; }

    /// Runs the program with --json. If it fails, throws its error message, with `failureCode`
    /// unless the program reported a specific code.
    internal static JsonNode Run(
        IEnumerable<string> arguments,
        int failureCode = ERROR_INVALID_STATE,
        string folder = null
    )
    {
        var (exitCode, output, errors) = Output(arguments, folder);
        if (exitCode == 0)
            return JsonNode.Parse(output.Length == 0 ? "null" : output);
        if (Connection.ParseRefusal(errors.Split('\n')[^1]) is { } refusal)
            throw refusal;

        var code = exitCode switch
        {
            1 => failureCode,
            2 => ERROR_INVALID_PARAMETER,
            124 => ERROR_TIMEOUT,
            _ => exitCode,
        };
        throw new ClusterCmdletException(code, errors);
    }

    internal static (int ExitCode, string Output, string Errors) Output(
        IEnumerable<string> arguments,
        string folder = null
    )
    {
        var start = new ProcessStartInfo(FileName, arguments.Prepend("--json"))
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            WorkingDirectory = Directory.Exists(folder) ? folder : null,
        };
        // A new lab gives each node its own COMPUTERNAME, but would keep ClusterHost's other spellings.
        foreach (var spelling in (string[])["ComputerName", "Computername", "computername"])
            start.Environment.Remove(spelling);

        Process process;
        try
        {
            process = Process.Start(start);
        }
        catch (System.ComponentModel.Win32Exception)
        {
            throw new ClusterCmdletException(
                RPC_S_SERVER_UNAVAILABLE,
                "The `cluster` program was not found. Install Wolfden, or add its folder to the PATH."
            );
        }

        using (process)
        {
            var output = process.StandardOutput.ReadToEndAsync();
            var errors = process.StandardError.ReadToEndAsync();
            process.WaitForExitAsync(Connection.Cancellation).GetAwaiter().GetResult();
            return (
                process.ExitCode,
                output.Result,
                Regex.Replace(errors.Result, "(?m)^cluster: ", "").Trim()
            );
        }
    }
}

/// Lets code from Add-Type call the cluster API with [DllImport("clusapi.dll")] or "resutils.dll".
public static class NativeLibraries
{
    static string folder;

    /// `programFolder` contains the `cluster` program and the libraries.
    public static void Provide(string programFolder)
    {
        if (Interlocked.Exchange(ref folder, programFolder) != null)
            return;
        AppDomain.CurrentDomain.AssemblyLoad += (_, loaded) =>
        {
            if (loaded.LoadedAssembly is { IsDynamic: false, Location: "" } compiled)
                NativeLibrary.SetDllImportResolver(compiled, Resolve);
        };
    }

    static IntPtr Resolve(string library, Assembly assembly, DllImportSearchPath? searchPath)
    {
        var name = Path.GetFileNameWithoutExtension(library).ToLowerInvariant();
        if (name is not ("clusapi" or "resutils"))
            return IntPtr.Zero;
        return NativeLibrary.Load(
            Path.Combine(folder, $"lib{name}.{(OperatingSystem.IsMacOS() ? "dylib" : "so")}")
        );
    }
}

/// The REST API at one address. The token is sent only over TLS, to a server of the authority that
/// it names (SECURITY.md).
public sealed class Connection
{
    /// The longest `?wait=` of the API.
    internal const int MaxWaitSeconds = 600;

    /// How long the result of a discovery is reused.
    const int DiscoveryLifetimeMs = 3000;
    static readonly ConcurrentDictionary<
        string,
        (Connection Connection, string Node, long Time)
    > Discovered = new();
    static readonly ConcurrentDictionary<string, Connection> ByAddress = new();
    readonly ConcurrentDictionary<string, CachedResponse> lists = new();
    HttpClient http;

    // On macOS, .NET speaks TLS 1.3 only through Apple's Network framework.
    static Connection() => AppContext.SetSwitch("System.Net.Security.UseNetworkFramework", true);

    /// Counts the changes that this process has requested. Responses read before the last change
    /// are out of date.
    internal static int Changes;

    /// Ctrl-C in the cmdlet that runs on this thread.
    [ThreadStatic]
    internal static CancellationToken Cancellation;

    /// PowerShell's location at this thread's latest cmdlet, which decides the default lab. The
    /// process's own working folder does not follow Set-Location.
    [ThreadStatic]
    internal static string ProjectFolder;

    public string Url { get; }

    public Connection(string url, string token)
    {
        Url = url;
        UseToken(token);
    }

    /// The cluster that `cluster --cluster` finds by this name or address.
    public static Connection Find(string name) => Discover(name, DiscoveryLifetimeMs).Connection;

    /// The node that has or owns a name; for any other computer, its short name.
    public static string FindNode(string name)
    {
        var found = ClusterCmdletException.OrDefault(() => Discover(name, DiscoveryLifetimeMs));
        if (
            found.Node == null
            || found.Node.Equals(HostName(name), StringComparison.OrdinalIgnoreCase)
        )
            return HostName(name);

        // A role may have moved since its name was last resolved.
        found = Discover(name, maxAgeMs: 0);
        // Callers go on with the node's name alone, which must not lead them to another lab.
        return found.Node != null && Find(found.Node) == found.Connection
            ? found.Node
            : HostName(name);
    }

    static (Connection Connection, string Node) Discover(string name, int maxAgeMs)
    {
        var key = string.Join(
            '\n',
            name,
            ProjectFolder,
            Variable("CLUSTER_ENDPOINT"),
            Variable("CLUSTER_TOKEN")
        );
        if (
            Discovered.TryGetValue(key, out var known)
            && Environment.TickCount64 - known.Time < maxAgeMs
        )
            return (known.Connection, known.Node);

        JsonNode found;
        try
        {
            found = ClusterProgram.Run(
                string.IsNullOrEmpty(name) ? ["token"] : ["token", "--cluster=" + name],
                RPC_S_SERVER_UNAVAILABLE,
                ProjectFolder
            );
        }
        catch (ClusterCmdletException error) when (error.ErrorCode == ERROR_INVALID_PARAMETER)
        {
            // An unknown name has the same code as in OpenCluster.
            throw new ClusterCmdletException(RPC_S_SERVER_UNAVAILABLE, error.Message);
        }

        var connection = ByAddress.GetOrAdd(
            $"{found["Url"]}\n{Variable("CLUSTER_TOKEN")}",
            _ => new((string)found["Url"], (string)found["Token"])
        );
        connection.UseToken((string)found["Token"]);
        Discovered[key] = (connection, (string)found["Node"], Environment.TickCount64);
        return (connection, (string)found["Node"]);
    }

    public static Connection Of(object objectOrName) =>
        (objectOrName as ClusterObject)?.Connection ?? Find(objectOrName?.ToString());

    /// Call this after starting or stopping a lab.
    internal static void ForgetDiscoveries() => Discovered.Clear();

    internal static string HostName(string name) => name.Split('.')[0];

    internal static string Variable(string name) =>
        Environment.GetEnvironmentVariable(name) is { Length: > 0 } value ? value : null;

    /// Escapes a name as a URL path segment. Rejects "", "." and "..", which would address a
    /// parent.
    internal static string Escape(object name) =>
        $"{name}" is not ("" or "." or "..")
            ? Uri.EscapeDataString($"{name}")
            : throw new ClusterCmdletException(
                ERROR_INVALID_PARAMETER,
                $"'{name}' is not the name of an object."
            );

    /// What GET /lab answers; null for a cluster on several machines.
    internal JsonNode Lab => ClusterCmdletException.OrDefault(() => Get("/lab"));
    public bool IsLab => Lab != null;

    internal JsonNode Get(string path) => JsonNode.Parse(GetText(path));

    public string GetText(string path) => Request("GET", path, null);

    internal JsonNode Send(string method, string path, object body = null)
    {
        try
        {
            return JsonNode.Parse(Request(method, path, body));
        }
        finally
        {
            Interlocked.Increment(ref Changes);
        }
    }

    /// Runs `cluster` for this cluster.
    internal JsonNode Run(params string[] arguments)
    {
        try
        {
            return ClusterProgram.Run(arguments.Prepend("--cluster=" + Url));
        }
        finally
        {
            Interlocked.Increment(ref Changes);
        }
    }

    /// A key of the cluster registry, with its Keys and Values.
    internal JsonNode GetKey(string key) => Get("/registry?key=" + Uri.EscapeDataString(key));

    internal JsonNode GetValue(string key, string name) =>
        GetKey(key)["Values"].AsArray().FirstOrDefault(it => (string)it["Name"] == name)?["Value"];

    /// Sets a text or a number in the cluster registry.
    internal JsonNode SetValue(string key, string name, object value) =>
        Send(
            "PUT",
            "/registry?key=" + Uri.EscapeDataString(key),
            new
            {
                Values = new[]
                {
                    new
                    {
                        Name = name,
                        Type = value is string ? "REG_SZ" : "REG_DWORD",
                        Value = value,
                    },
                },
            }
        );

    /// The objects of a collection, by name.
    internal JsonNode List(string path)
    {
        JsonNode Fetch()
        {
            var entries = Get(path)
                .AsArray()
                .Select(it => KeyValuePair.Create((string)it["Name"], it.DeepClone()));
            return new JsonObject(entries);
        }

        return lists.GetOrAdd(path, _ => new CachedResponse(Fetch)).Current;
    }

    internal string Request(string method, string path, object body)
    {
        using var request = new HttpRequestMessage(
            new HttpMethod(method),
            $"https://{new Uri(Url).Authority}/api/v1{path}"
        );
        if (body != null)
            request.Content = new StringContent(
                JsonSerializer.Serialize(body),
                Encoding.UTF8,
                "application/json"
            );

        using var response = Transmit(request);
        // A node without quorum answers with its last known state, which looks healthy. A monitor
        // must get an error instead. Only the event log and the states of the nodes can be read
        // without quorum.
        var isStale =
            response.Headers.TryGetValues("x-wolfden-state", out var state)
            && state.Contains("stale");
        var isReadable = path.StartsWith("/events") || path.StartsWith("/nodes");
        if (isStale && method == "GET" && !isReadable)
            return Request(
                method,
                $"{path}{(path.Contains('?') ? '&' : '?')}consistent=true",
                null
            );

        var text = response.Content.ReadAsStringAsync().Result;
        if (response.IsSuccessStatusCode)
            return text;

        // For a cluster that is stopped or has no quorum, use the codes with which Windows fails to
        // open it.
        throw ParseRefusal(text, response.StatusCode == HttpStatusCode.NotFound) switch
        {
            null => new ClusterCmdletException(
                RPC_S_SERVER_UNAVAILABLE,
                $"{Url} returned status {(int)response.StatusCode}."
            ),
            { ErrorCode: ERROR_CLUSTER_NODE_DOWN }
                when response.StatusCode == HttpStatusCode.ServiceUnavailable =>
                new ClusterCmdletException(
                    EPT_S_NOT_REGISTERED,
                    "The cluster service is not running. Start it with Start-Cluster."
                ),
            { ErrorCode: ERROR_CLUSTER_NO_QUORUM } refusal when method == "GET" =>
                new ClusterCmdletException(ERROR_SHARING_PAUSED, refusal.Message),
            var refusal => refusal,
        };
    }

    /// An error as the API and `cluster --json` write it; null for other text.
    internal static ClusterCmdletException ParseRefusal(string text, bool isNotFound = false) =>
        text.StartsWith('{') && JsonNode.Parse(text)["Error"] is { } error
            ? new ClusterCmdletException(
                (int)error["Code"],
                $"{error["Message"]} ({error["Name"]})",
                isNotFound
            )
            : null;

    HttpResponseMessage Transmit(HttpRequestMessage request)
    {
        try
        {
            return http.Send(request, Cancellation);
        }
        catch (HttpRequestException error)
            when (error.InnerException is System.Security.Authentication.AuthenticationException)
        {
            throw new ClusterCmdletException(
                ERROR_ACCESS_DENIED,
                $"The server at {Url} is not the cluster that issued this token, so nothing was sent to it."
            );
        }
        catch (Exception error)
            when (error is HttpRequestException or OperationCanceledException
                && !Cancellation.IsCancellationRequested
            )
        {
            var isSent =
                error
                is not HttpRequestException
                {
                    HttpRequestError: HttpRequestError.ConnectionError
                        or HttpRequestError.SecureConnectionError
                };
            throw isSent && request.Method != HttpMethod.Get
                ? new ClusterCmdletException(
                    ERROR_TIMEOUT,
                    $"{Url} did not answer. The change may have taken effect."
                )
                : new ClusterCmdletException(
                    RPC_S_SERVER_UNAVAILABLE,
                    $"The cluster service is not running: there is no response from {Url}."
                );
        }
    }

    void UseToken(string token)
    {
        if (http?.DefaultRequestHeaders.Authorization.Parameter == token)
            return;

        var fingerprint = token.Split('-').ElementAtOrDefault(1);
        var handler = new SocketsHttpHandler
        {
            UseProxy = false,
            AllowAutoRedirect = false,
            PooledConnectionIdleTimeout = TimeSpan.FromSeconds(20),
        };
        handler.SslOptions.EnabledSslProtocols = System.Security.Authentication.SslProtocols.Tls13;
        handler.SslOptions.CertificateChainPolicy = PolicyTrusting([]);
        handler.SslOptions.RemoteCertificateValidationCallback = (_, server, sent, _) =>
            IsSignedByAuthority(
                server as X509Certificate2,
                sent?.ChainPolicy.ExtraStore ?? [],
                fingerprint
            );

        http = new(handler)
        {
            Timeout = TimeSpan.FromSeconds(MaxWaitSeconds + 75),
            DefaultRequestHeaders = { Authorization = new("Bearer", token) },
        };
    }

    /// The same check as in wolfden-client's `tls`: the server must send the authority's
    /// certificate, and that authority must have signed the server's certificate.
    public static bool IsSignedByAuthority(
        X509Certificate2 server,
        X509Certificate2Collection sent,
        string fingerprint
    )
    {
        using var chain = new X509Chain
        {
            ChainPolicy = PolicyTrusting([.. sent.Where(it => Fingerprint(it) == fingerprint)]),
        };
        return server != null && chain.Build(server);
    }

    static string Fingerprint(X509Certificate2 authority)
    {
        var key = authority.PublicKey.ExportSubjectPublicKeyInfo();
        AsnDecoder.ReadSequence(key, AsnEncodingRules.DER, out var offset, out var length, out _);
        return Convert.ToHexStringLower(SHA256.HashData(key.AsSpan(offset, length)))[..32];
    }

    static X509ChainPolicy PolicyTrusting(X509Certificate2[] authorities)
    {
        var policy = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
            DisableCertificateDownloads = true,
        };
        policy.CustomTrustStore.AddRange(authorities);
        return policy;
    }
}

/// A response that is requested again after it expires or this process changes the cluster. Slow
/// responses are cached longer.
sealed class CachedResponse(Func<JsonNode> request, JsonNode first = null)
{
    const int MinLifetimeMs = 200,
        MaxLifetimeMs = 3000;
    long expiry = Environment.TickCount64 + MinLifetimeMs;
    int changes = Connection.Changes;

    public JsonNode Last { get; private set; } = first;

    public JsonNode Current
    {
        get
        {
            var start = Environment.TickCount64;
            if (Last != null && changes == Connection.Changes && start < expiry)
                return Last;

            // Read the counter first, so that a change during the request invalidates the response.
            var changesBeforeRequest = Connection.Changes;
            Last = request();
            changes = changesBeforeRequest;
            expiry =
                Environment.TickCount64
                + Math.Clamp(5 * (Environment.TickCount64 - start), MinLifetimeMs, MaxLifetimeMs);
            return Last;
        }
    }
}
