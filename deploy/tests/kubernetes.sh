# shellcheck shell=bash
# Sourced by a test after sandbox.sh, for a real Kubernetes API server.
trap '[ $? -eq 0 ] || tail -n 5 /run/*.log' EXIT
# Less garbage collection saves processor time.
export GOGC=400

start_api_server() {
    etcd --data-dir /run/etcd --listen-client-urls http://127.0.0.1:7179 --advertise-client-urls http://127.0.0.1:7179 \
        --listen-peer-urls http://127.0.0.1:7180 &> /run/etcd.log &
    openssl ecparam -genkey -name prime256v1 -noout -out /run/accounts.key
    echo test,admin,1,system:masters > /run/tokens
    # The server exits when a step of its start takes too long, as it can on an overloaded machine.
    until kube-apiserver --etcd-servers http://127.0.0.1:7179 --bind-address 127.0.0.1 --secure-port 7143 --cert-dir /run/api \
        --advertise-address 127.0.0.1 --endpoint-reconciler-type none --service-cluster-ip-range 10.96.0.0/24 \
        --token-auth-file /run/tokens --request-timeout 10m --service-account-issuer test \
        --service-account-key-file /run/accounts.key --service-account-signing-key-file /run/accounts.key; do
        sleep 1
    done &> /run/api.log &
    eventually curl -fsS --cacert /run/api/apiserver.crt --oauth2-bearer test https://127.0.0.1:7143/readyz
    kubectl config set-cluster test --server https://127.0.0.1:7143 --certificate-authority /run/api/apiserver.crt
    kubectl config set-credentials test --token test
    kubectl config set-context test --cluster test --user test
    kubectl config use-context test
}

# manifests [FOLDER]: the plain manifests of three nodes.
manifests() {
    local folder=${1:-kubernetes}
    for file in cluster-config node-service gateway cli; do echo ---; cat "$folder/$file.yaml"; done
    for id in 1 2 3; do echo ---; "$folder/render-node" $id; done
}
